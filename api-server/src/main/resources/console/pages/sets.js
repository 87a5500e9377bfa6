// What the page of an asset shows about sets.
import { call, ifFound } from "../api.js";
import { assetLink, card, command, h, labels, quoted, state, table } from "../dom.js";
import { number, size } from "../format.js";

/** @param {Asset} asset */
export const isSet = (asset) => asset.type === "ASSET_TYPE_SET";

/** @param {string} reason of ExplainAsset, which ends with the set's id */
export const inSet = (reason) => ["It is a member of set ", assetLink(reason.slice(reason.lastIndexOf(" ") + 1)), "."];

/** @param {SetFile} file */
function placed({ empty, shared, extendToBytes }) {
  if (empty) return "an empty disk";
  if (shared) return "a shared, read-only file";
  return number(extendToBytes) ? `its own copy, extended to ${size(extendToBytes)}` : "its own copy";
}

/** @param {string} id */
export async function variantCards(id) {
  const set = await ifFound(call("set/GetSet", { id }));
  const damaged = set?.members?.filter(({ status }) => status === "ASSET_STATUS_ERROR").map((member) => member.id);
  return set?.manifest.variants.map(({ requires = {}, files }, i, all) =>
    card(
      all.length > 1 ? `Variant ${i + 1}` : "Files",
      Object.keys(requires).length > 0 && h("p", {}, "Requires ", labels(requires)),
      table(`files of variant ${i + 1}`, files, {
        File: ({ name, secret }) => [name, secret && " (secret)"],
        Size: (file) => size(file.sizeBytes),
        "A VM gets": placed,
        Member: ({ assetId }) =>
          assetId ? [assetLink(assetId), damaged?.includes(assetId) && [" ", state("error", "bad")]] : "none",
      }),
      command(`set download ${quoted(id)}`, { variant: all.length > 1 ? String(i + 1) : "", to: "DIR" }),
    ),
  );
}
