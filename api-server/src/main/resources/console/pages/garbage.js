import { call } from "../api.js";
import { assetLink, card, command, h, note, pairs, table, title } from "../dom.js";
import { count, size, time, word } from "../format.js";
import { action, choice, filters, tick } from "../forms.js";
import { live } from "../live.js";
import { deletedCard } from "./deleted.js";

const SHOWN_MAX = 500;
const AGES = [
  ["", "the configured time"],
  ["3600", "1 hour"],
  ["86400", "1 day"],
  ["604800", "7 days"],
  ["2592000", "30 days"],
];

/** @param {Labels} query */
async function dryRun(query) {
  const request = { deleteUnreferenced: true, maxAgeSeconds: query.age };
  const options = { "max-age": query.age && `${query.age}s` };
  const { deletedAssets = [], bytesFreed } = await call("asset/GarbageCollect", { ...request, dryRun: true });
  const collect = action(
    "Collect",
    "garbage",
    () => [
      note(
        `This deletes assets that are idle at that moment, and that no lease or channel keeps. The dry run listed ${count(deletedAssets.length)}.`,
      ),
      note(
        `They can be undeleted for the configured time (UNDELETE_WINDOW; not below format level 4). Their ${size(bytesFreed)} are freed after that.`,
      ),
      tick("Now: delete for good, so that they cannot be undeleted (--now)", "now"),
      command("gc --delete-unreferenced", options),
    ],
    ({ now }) => call("asset/GarbageCollect", { ...request, now: Boolean(now) }),
  );
  return [
    pairs("figures", { "Would be deleted": count(deletedAssets.length), "Would be freed": size(bytesFreed) }),
    card(
      "Dry run",
      deletedAssets.length > 0 && h("div", {}, collect),
      table("assets to collect", deletedAssets.slice(0, SHOWN_MAX), {
        Name: (asset) => assetLink(asset.id, asset.name),
        Type: (asset) => word(asset.type),
        Size: (asset) => size(asset.sizeBytes),
        Why: (asset) => `no lease, and unused since ${time(asset.lastAccessedAt)}`,
      }),
      deletedAssets.length > SHOWN_MAX &&
        note(
          `These are the first ${SHOWN_MAX}. One collection takes some thousands of assets; repeat it until none is left.`,
        ),
      command("gc --delete-unreferenced --dry-run", options),
    ),
  ];
}

/** A dry run reads all assets on the leader, so changes do not repeat it. @param {Labels} query */
export const garbage = (query) => [
  title("Garbage"),
  filters(
    "garbage",
    query,
    choice(
      "Unused for",
      "age",
      AGES.some(([age]) => age === (query.age ?? "")) ? AGES : [...AGES, [query.age, `${query.age} s`]],
    ),
  ),
  live([], () => dryRun(query)),
  deletedCard(query),
];
