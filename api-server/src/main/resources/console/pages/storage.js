import { call } from "../api.js";
import { may } from "../caller.js";
import { bars, overTime } from "../charts.js";
import { card, columns, command, labels, note, pairs, table, title } from "../dom.js";
import { TYPES, count, number, size } from "../format.js";
import { live } from "../live.js";

async function space() {
  const { samples, nodeId } = await call("console/GetOverview");
  const now = samples.at(-1);
  const asked = number(now?.cacheHits) + number(now?.cacheFetches);
  return [
    pairs("figures", {
      Assets: count(now?.assets),
      Size: size(now?.assetBytes),
      [`Cache hits at ${nodeId}`]: asked
        ? `${count((100 * number(now?.cacheHits)) / asked)} % of ${count(asked)}`
        : "not used",
    }),
    card(
      "Size of all assets",
      overTime(samples, "assetBytes", size),
      note("Bytes that assets share count for each of them."),
      command("asset list -o csv"),
    ),
  ];
}

async function usage() {
  const used = await call("console/GetUsage");
  const types = used.types?.map((type) => ({ ...type, name: TYPES[number(type.name) - 1] }));
  return columns(card("By type", bars(types, "bytes", size)), card("By label", bars(used.labels, "bytes", size)));
}

/** @type {(used: Int, most: Int, format: (value: Int) => string) => string} */
const share = (used, most, format) => (number(most) ? `${format(used)} of ${format(most)}` : format(used));

const quotas = async () =>
  table("quotas", (await call("quota/ListQuotas")).quotas, {
    For: ({ subject }) => (subject.label ? labels({ [subject.label.key]: subject.label.value ?? "" }) : subject.caller),
    Size: (quota) => share(quota.usedBytes, quota.maxBytes, size),
    Assets: (quota) => share(quota.usedAssets, quota.maxAssets, count),
    "Deleted, not counted": (quota) => size(quota.deletedBytes),
  });

export const storage = () => [
  title("Storage"),
  live(["CLOCK", "ASSET"], space),
  live(["ASSET"], usage),
  may("operator") && card("Quotas", live(["CLOCK", "ASSET"], quotas), command("quota list")),
];
