// Values as people read and write them.

export const TYPES = ["kernel", "rootfs", "initrd", "disk-image"];

/** @param {Int} value */
export const number = (value) => Number(value ?? 0);

/** @param {Int} value */
export const count = (value) => number(value).toLocaleString("en", { maximumFractionDigits: 1 });

/** @param {Int} value */
export function size(value) {
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, number(value))) / 10));
  return `${count(number(value) / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

/** Local time, as in 2026-03-01 14:05:09. @param {Int} seconds */
export const time = (seconds) => new Date(number(seconds) * 1000).toLocaleString("sv");

/** @param {Int} millisLeft */
export const until = (millisLeft) =>
  number(millisLeft) ? time((Date.now() + number(millisLeft)) / 1000).slice(0, -3) : "released";

/** Rounded down, as in 23 h 59 min. @param {Int} seconds */
export function span(seconds) {
  const [days, hours, minutes] = [86400, 3600, 60].map((unit) => Math.floor(number(seconds) / unit));
  if (days) return `${days} d ${hours % 24} h`;
  if (hours) return `${hours} h ${minutes % 60} min`;
  return minutes ? `${minutes} min` : `${number(seconds)} s`;
}

/** ASSET_TYPE_DISK_IMAGE becomes disk-image. @param {string} name */
export const word = (name) =>
  name
    .replace(/^(ASSET_TYPE|ASSET_STATUS|STORAGE_BACKEND|STATE)_/, "")
    .toLowerCase()
    .replace("_", "-");

/** Splits at commas that are followed by a key. @param {string} text */
export const splitLabels = (text = "") =>
  text
    .split(/,(?=[^,=]+=)/)
    .map((pair) => pair.trim())
    .filter(Boolean);

/** @type {(text?: string) => Labels} */
export const parseLabels = (text) =>
  Object.fromEntries(
    splitLabels(text).map((pair) => {
      const at = pair.indexOf("=");
      if (at < 1) throw new Error(`Labels: "${pair}" is not KEY=VALUE`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
