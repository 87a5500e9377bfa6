import { call } from "../api.js";
import { may } from "../caller.js";
import { address, assetLink, command, h, labels, note, quoted, replace, state, title } from "../dom.js";
import { TYPES, count, number, parseLabels, size, splitLabels, word } from "../format.js";
import { action, choice, field, filters } from "../forms.js";
import { longTable } from "../longtable.js";
import { upload } from "../upload.js";

/** @param {Asset} asset */
export const status = (asset) => state(word(asset.status), word(asset.status) === "available" ? "good" : "bad");

function uploadAction() {
  const file = h("input", { type: "file", required: "" });
  const progress = h("div", { role: "status" });
  return action(
    "Upload",
    "an asset",
    () => [
      h("label", {}, "File", file),
      field("Name", "name", { placeholder: "that of the file" }),
      choice(
        "Type",
        "type",
        TYPES.map((type) => [type]),
      ),
      field("Labels", "labels", { placeholder: "arch=x86_64, os=debian" }),
      note("The file becomes a new asset. If you close this or reload the tab, enter the same again to resume."),
      command("asset upload FILE --resumable --type=TYPE"),
      progress,
    ],
    async (form, closed) => {
      const [chosen] = file.files ?? [];
      const metadata = {
        name: form.name ?? chosen.name,
        type: TYPES.indexOf(form.type) + 1,
        labels: parseLabels(form.labels),
        createdBy: "console",
      };
      const { id } = await upload(
        chosen,
        metadata,
        (bytes, trouble) =>
          replace(progress, [
            h("progress", { max: String(chosen.size), value: String(bytes), "aria-label": "Uploaded" }),
            note(`${size(bytes)} of ${size(chosen.size)}${trouble ? `; trying again: ${trouble}` : ""}`),
          ]),
        closed,
      );
      location.hash = address("asset", { id });
    },
  );
}

const pullAction = () =>
  action(
    "Pull",
    "from a URL or a registry",
    () => [
      field("Source", "source", { required: "", placeholder: "https://… or oci://docker.io/library/nginx:latest" }),
      field("SHA-256 of a file, or the URL of its SHA256SUMS", "checksum"),
      choice("Type", "type", [["", "what the bytes are"], ...TYPES.map((type) => [type])]),
      field("Name", "name", { placeholder: "that of the source" }),
      field("Labels", "labels", { placeholder: "arch=x86_64, os=debian" }),
      may("operator") && field("Channel to move", "channel", { placeholder: "none" }),
      note("The cluster fetches and unpacks it. A container image becomes an ext4 file system."),
      command("asset pull SOURCE"),
    ],
    async ({ source, checksum = "", type, name, labels: text, channel }) => {
      await call("image/PullAsset", {
        source: source.trim(),
        [checksum.includes("://") ? "checksumsUrl" : "checksum"]: checksum.trim(),
        channel,
        metadata: { name, type: TYPES.indexOf(type) + 1, labels: parseLabels(text), createdBy: "console" },
      });
      location.hash = "builds";
    },
  );

/** @type {Record<string, (asset: Asset) => Content>} */
const CELLS = {
  Name: (asset) => assetLink(asset.id, asset.name),
  Type: (asset) => word(asset.type),
  Status: status,
  Size: (asset) => size(asset.sizeBytes),
  Leases: (asset) => count(asset.referenceCount),
  Labels: (asset) => labels(asset.labels),
};

/** @param {Labels} query */
export function assets(query) {
  const heading = h("h2", {}, "Found");
  return [
    title("Assets", may("producer") && h("div", { class: "row" }, pullAction(), uploadAction())),
    filters(
      "assets",
      query,
      field("Name or id", "text"),
      choice("Type", "type", [["", "any"], ...TYPES.map((type) => [type])]),
      field("Labels", "labels", { placeholder: "arch=x86_64, default=true" }),
    ),
    h(
      "section",
      {},
      heading,
      longTable("assets", ["ASSET", "LEASE"], CELLS, async (offset) => {
        const found = await call("console/SearchAssets", {
          text: query.text,
          type: TYPES.indexOf(query.type) + 1,
          labelSelector: parseLabels(query.labels),
          offset,
        });
        replace(heading, `${count(found.total)} found`);
        return { rows: found.assets ?? [], total: number(found.total) };
      }),
      command(
        "asset list",
        { type: query.type, label: splitLabels(query.labels) },
        query.text && ` -o wide | grep -iF -e ${quoted(query.text)}`,
      ),
    ),
  ];
}
