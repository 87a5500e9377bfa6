import { selection } from "../bulk.js";
import { isScoped, mayAdd, mayDelete, mayRelabel } from "../caller.js";
import { address, button, command, h, labels, note, quoted, replace, state, title } from "../dom.js";
import { exactKey } from "../exact.js";
import { TYPES, age, bytesOf, count, labelArguments, labelsOf, number, size, time, word } from "../format.js";
import { choice, field, filters } from "../forms.js";
import { labelFields } from "../labelfields.js";
import { longTable } from "../longtable.js";
import { channelsByAsset, findAssets, identity } from "../names.js";
import { pullAction, uploadAction } from "./adding.js";
import { deletion } from "./deleted.js";
import { relabel } from "./relabel.js";

/** The orders by column. With a minus, an order is turned round. */
const SORTS = { Name: "name", Size: "size", Age: "age", "Last use": "last-use" };

const ORDERS = [
  ["", "newest first"],
  ["-age", "oldest first"],
  ["size", "largest first"],
  ["-size", "smallest first"],
  ["name", "name, A to Z"],
  ["-name", "name, Z to A"],
  ["last-use", "used last"],
  ["-last-use", "unused longest"],
];

/** @param {Asset} asset */
export const status = (asset) => state(word(asset.status), word(asset.status) === "available" ? "good" : "bad");

/** @param {Int} seconds */
export const since = (seconds) => h("span", { title: time(seconds) }, age(seconds));

/** A heading that sorts by its column. @type {(query: Labels, column: string) => HTMLElement | undefined} */
function sorter(query, column) {
  const sort = /** @type {Labels} */ (SORTS)[column];
  if (!sort) return;
  const present = query.sort || "age";
  const next = present === sort ? `-${sort}` : sort === "age" ? "" : sort;
  const rising = (sort === "name" || sort === "age") === (present === sort);
  /** @type {Labels} */
  const order = [sort, `-${sort}`].includes(present) ? { "aria-sort": rising ? "ascending" : "descending" } : {};
  return h("th", { scope: "col", ...order }, h("a", { href: address("assets", { ...query, sort: next }) }, column));
}

/** @param {Labels} query */
export function assets(query) {
  const heading = h("h2", {}, "Found");
  const sort = query.sort?.replace(/^-/, "");
  const reverse = query.sort?.startsWith("-");
  const chosen = selection((/** @type {Asset[]} */ all, clear) => [
    all.every(mayRelabel) && relabel([...all], clear),
    deletion(all, clear),
    button("Clear", clear),
  ]);
  /** @type {Map<string, string[]>} */
  let channels = new Map();
  /** @type {Record<string, (asset: Asset) => Content>} */
  const cells = {
    Name: (asset) =>
      h(
        "div",
        { class: "lead" },
        mayDelete(asset) && chosen.box(exactKey(asset), asset.id, asset),
        identity(asset, channels.get(asset.id)),
      ),
    Type: (asset) => [
      word(asset.type),
      word(asset.status) === "available"
        ? number(asset.referenceCount) > 0 && note(`${count(asset.referenceCount)} leased`)
        : h("p", {}, status(asset)),
    ],
    Size: (asset) => size(bytesOf(asset)),
    Age: (asset) => since(asset.createdAt),
    "Last use": (asset) => since(asset.lastAccessedAt),
    Labels: (asset) => h("div", { class: "labels" }, labels(asset.labels, "assets")),
  };
  const words = query.text?.split(/\s+/).filter(Boolean) ?? [];
  return [
    title("Assets", mayAdd() && h("div", { class: "row" }, pullAction(), uploadAction())),
    filters(
      "assets",
      query,
      field("Search", "text", { type: "search", placeholder: "name, id, label, channel or checksum" }),
      choice("Type", "type", [["", "any"], ...TYPES.map((type) => [type])]),
      labelFields("Labels", labelsOf(query)),
      !isScoped() && choice("Saves of VMs", "saves", [["", "hidden"], ["shown"]]),
      choice("Order", "sort", ORDERS),
    ),
    h(
      "section",
      {},
      h("div", { class: "row spread found" }, heading, chosen.bar),
      longTable(
        "assets",
        ["ASSET", "LEASE", "CHANNEL"],
        cells,
        (column) => sorter(query, column),
        async (offset) => {
          const filter = {
            type: TYPES.indexOf(query.type) + 1,
            labelSelector: labelsOf(query),
            withoutSaves: query.saves !== "shown",
          };
          const request = {
            ...filter, // for a node of 0.5.0 behind the same address
            filter,
            text: query.text,
            sort: sort ? `SORT_${sort.toUpperCase().replace("-", "_")}` : undefined,
            reverse,
            offset,
          };
          const [found, byAsset] = await Promise.all([findAssets(request), channelsByAsset()]);
          channels = byAsset;
          replace(heading, `${found.moreThanTotal ? "More than " : ""}${count(found.total)} found`);
          return { rows: found.assets, total: number(found.total) };
        },
      ),
      sort === "size" && note("Sets are sorted by the size of their manifest, not of their files."),
      command(
        "asset list",
        { type: query.type, label: labelArguments(query), sort },
        [reverse && "--reverse", words.some((each) => each.startsWith("-")) && "--", ...words.map(quoted)]
          .map((each) => (each ? ` ${each}` : ""))
          .join(""),
      ),
    ),
  ];
}
