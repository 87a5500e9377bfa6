// The dialogs that add assets.
import { CallError, call } from "../api.js";
import { forEach } from "../bulk.js";
import { isScoped, mayAddType, mayMove } from "../caller.js";
import { typeOf } from "../content.js";
import { address, command, h, note, replace } from "../dom.js";
import { UPLOAD_TYPES, labelsOf, size } from "../format.js";
import { action, choice, field, tick } from "../forms.js";
import { labelFields } from "../labelfields.js";
import { upload } from "../upload.js";

const SIGNATURE_BYTES_MAX = 64 << 10;
const RELABEL = 'To label it, use "Change labels" on its page.';

const labelsField = () => labelFields("Labels, one in each field");

const typeField = () =>
  choice("Type", "type", [["", "what the bytes are"], ...UPLOAD_TYPES.filter(mayAddType).map((type) => [type])]);

/** @param {File} file */
async function base64(file) {
  if (!file.size || file.size > SIGNATURE_BYTES_MAX)
    throw new Error(`Signature: ${file.name} is ${file.size ? "too large for a signature" : "empty"}`);
  return btoa(Array.from(new Uint8Array(await file.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(""));
}

/** The cluster takes an upload with the id and the bytes of an asset as a repetition. @type {(asset: Asset, wanted: Labels) => void} */
function requireLabels({ id, labels = {} }, wanted) {
  const missing = Object.entries(wanted).filter(([key, value]) => labels[key] !== value);
  if (!missing.length) return;
  const list = missing.map((label) => label.join("=")).join(", ");
  throw new CallError({
    code: "already_exists",
    message: `The cluster already has this file as ${id}, and has not added the labels ${list}. ${RELABEL}`,
  });
}

/** @type {(error: CallError, id?: string) => never} */
function explainTaken(error, id) {
  if (error.code !== "already_exists" || !id) throw error;
  const message = `Nothing was uploaded: the asset ${id} exists, with other bytes, labels, name or type. ${RELABEL}`;
  throw new CallError({ code: error.code, message });
}

export function uploadAction() {
  const files = h("input", { type: "file", required: "", multiple: "" });
  const signature = h("input", { type: "file", id: "signature" });
  const chosen = h("div", { role: "status" });
  /** Those that are left after a failure. @type {File[]} */
  let left = [];
  files.onchange = async () => {
    left = [...(files.files ?? [])];
    const lines = left.map(async (file) =>
      note(`${file.name}, ${size(file.size)}: ${(await typeOf(file)) ?? "choose its type"}`),
    );
    replace(chosen, await Promise.all(lines));
  };
  return action(
    "upload",
    "Upload",
    "assets",
    () => {
      files.value = signature.value = "";
      chosen.replaceChildren();
      return [
        h("label", {}, "Files", files),
        chosen,
        typeField(),
        field("Name", "name", { placeholder: "that of the file" }),
        field("Id", "id", { placeholder: "a new one" }),
        labelsField(),
        h("label", {}, "Detached signature, if there is one", signature),
        note(
          "Each file becomes an asset, unless an equal one exists. If you close this or reload the tab, enter the same again to resume.",
        ),
        command("asset upload FILE... --resumable --type=TYPE"),
      ];
    },
    async (form, dialog) => {
      const [signed] = signature.files ?? [];
      const all = files.files?.length ?? 0;
      if (all > 1 && (form.name || form.id || signed))
        throw new Error("A name, an id or a signature needs exactly one file.");
      const common = {
        id: form.id,
        labels: labelsOf(form),
        createdBy: "console",
        signature: signed && (await base64(signed)),
      };
      /** @type {Map<File, number>} */
      const types = new Map();
      for (const file of left) {
        const type = form.type ?? (await typeOf(file));
        if (!type) throw new Error(`Type: the bytes of ${file.name} do not tell. Choose one.`);
        types.set(file, UPLOAD_TYPES.indexOf(type) + 1);
      }
      let id = "";
      await forEach(
        left,
        (file) => file.name,
        async (file) => {
          /** @type {(bytes: number, trouble?: string) => void} */
          const tell = (bytes, trouble) =>
            dialog.progress(
              bytes,
              file.size,
              `${file.name}: ${size(bytes)} of ${size(file.size)}${trouble ? `; trying again: ${trouble}` : ""}`,
            );
          const asset = await upload(
            file,
            { ...common, name: form.name ?? file.name, type: types.get(file) },
            tell,
            dialog.closed,
          ).catch((error) => explainTaken(error, common.id));
          requireLabels(asset, common.labels);
          id = asset.id;
        },
        dialog,
      );
      if (all === 1) location.hash = address("asset", { id });
      return `Uploaded ${all === 1 ? "the file" : `${all} files`}.`;
    },
  );
}

export const pullAction = () =>
  action(
    "pull",
    "Pull",
    "from a URL or a registry",
    () => [
      field("Source", "source", { required: "", placeholder: "https://… or nginx:latest" }),
      field("SHA-256 or SHA-512 of a file, or the URL of a list with it", "checksum"),
      typeField(),
      field("Name", "name", { placeholder: "that of the source" }),
      labelsField(),
      mayMove() && field("Channel to move", "channel", { placeholder: "none" }),
      tick("Add an init that runs the program of a container image", "init"),
      note("The cluster fetches and unpacks it. A container image becomes an ext4 file system."),
      command("asset pull SOURCE"),
    ],
    async (form) => {
      const { source, checksum = "", type, name, channel, init } = form;
      await call("image/StartPull", {
        init: Boolean(init),
        source,
        [checksum.includes("://") ? "checksumsUrl" : "checksum"]: checksum,
        channel,
        metadata: { name, type: UPLOAD_TYPES.indexOf(type) + 1, labels: labelsOf(form), createdBy: "console" },
      });
      if (!isScoped()) location.hash = "builds";
      return `Pulled ${source}.`;
    },
  );
