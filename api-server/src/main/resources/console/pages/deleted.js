import { call } from "../api.js";
import { assetLink, card, command, h, nextPage, note, quoted, table } from "../dom.js";
import { size, span, time } from "../format.js";
import { action } from "../forms.js";
import { live } from "../live.js";

/** @type {(asset: Asset, number?: Int) => HTMLElement} */
export const undelete = ({ id, name }, number) =>
  action(
    "Undelete",
    name,
    () => [
      note(`This brings asset ${id} back with its bytes, labels and signatures, but without its leases.`),
      command(`asset undelete ${quoted(id)}`, { number: number?.toString() }),
    ],
    () => call("garbage/UndeleteAsset", { assetId: id, number }),
  );

/** @param {Asset} [asset] without one, all are purged */
const purge = (asset) =>
  action(
    asset ? "Purge" : "Purge all",
    asset?.name ?? "deleted assets",
    () => [
      note(
        `After this, ${asset ? `no deleted asset with the id ${asset.id}` : "no asset that was deleted until now"} can be undeleted. The bytes are freed unless another asset or a backup needs them.`,
      ),
      command(`asset purge ${asset ? quoted(asset.id) : "--all"}`),
    ],
    () => call("garbage/PurgeDeletedAssets", asset ? { assetId: asset.id } : { all: true }),
  );

/** For operators. @param {Labels} query */
export const deletedCard = (query) =>
  card(
    "Deleted assets that can be undeleted",
    live(["ASSET", "CLOCK"], async () => {
      const page = await call("garbage/ListDeletedAssets", { pageSize: 50, pageToken: query.page });
      return [
        page.assets?.length ? h("div", {}, purge()) : undefined,
        table("deleted assets", page.assets, {
          Name: ({ asset }) => assetLink(asset.id, asset.name),
          Size: ({ asset }) => size(asset.sizeBytes),
          Deleted: (deleted) => time(deleted.deletedAt),
          By: (deleted) => (deleted.collected ? "garbage collection" : deleted.deletedBy),
          "Time left": (deleted) => span(deleted.expiresInSeconds),
          Actions: ({ asset, number }) => [undelete(asset, number), " ", purge(asset)],
        }),
        nextPage("garbage", query, page.nextPageToken),
      ];
    }),
    command("asset deleted"),
  );
