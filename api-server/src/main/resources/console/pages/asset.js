import { call } from "../api.js";
import { may } from "../caller.js";
import { card, columns, command, h, labels, note, pairs, quoted, title } from "../dom.js";
import { size, time, word } from "../format.js";
import { action } from "../forms.js";
import { live } from "../live.js";
import { status } from "./assets.js";
import { eventCard } from "./audit.js";
import { leaseCard } from "./leases.js";

/** @param {Asset} asset */
const deletion = ({ id, name, sizeBytes }) =>
  action(
    "Delete",
    name,
    () => [
      note(
        `This deletes asset ${id}, and its ${size(sizeBytes)} unless another asset or a backup needs them. A leased asset is not deleted.`,
      ),
      command(`asset delete ${quoted(id)}`),
    ],
    async () => {
      const answer = await call("asset/DeleteAsset", { id });
      if (!answer.deleted) throw new Error(answer.message);
      location.hash = "assets";
    },
  );

/** @param {string} id */
async function details(id) {
  // GetAsset would count as a use, and keep the asset from being collected.
  const { asset, reasons = [] } = await call("garbage/ExplainAsset", { assetId: id });
  return [
    title(asset.name, may("operator") && deletion(asset)),
    columns(
      card(
        "Asset",
        pairs("facts", {
          Id: id,
          Type: word(asset.type),
          Status: status(asset),
          Labels: labels(asset.labels),
          Created: [time(asset.createdAt), asset.createdBy && ` by ${asset.createdBy}`],
          "Last used": time(asset.lastAccessedAt),
        }),
        command(`asset get ${quoted(id)}`),
      ),
      card(
        "Bytes",
        pairs("facts", {
          Size: size(asset.sizeBytes),
          Store: word(asset.backend),
          Location: h("code", {}, asset.location),
          "SHA-256": h("code", {}, asset.checksum),
          Collection: reasons.map((reason) =>
            h("p", {}, `${reason.message[0].toUpperCase()}${reason.message.slice(1)}.`),
          ),
        }),
        command(`gc explain ${quoted(id)}`),
      ),
    ),
  ];
}

/** @param {Labels} query */
export const asset = ({ id = "" }) => [
  live(["ASSET", "LEASE"], () => details(id)),
  leaseCard({ asset: id }),
  may("operator") && eventCard("History", { id }),
];
