import { call, ifFound } from "../api.js";
import { may } from "../caller.js";
import { card, command, h, labels, note, quoted, state, table } from "../dom.js";
import { count, number, size, word } from "../format.js";
import { action, field } from "../forms.js";
import { refresh } from "../live.js";

const BUSY = ["queued", "fetching", "copying"];

/** The watch stream tells nothing of hosts, and each look asks all of them. */
export const HOST_KINDS = ["CLOCK", "BUSY_HOSTS"];

/** @param {string} label */
export const hostsField = (label) => field(label, "hosts", { placeholder: "all; or n1,n2; or zone=a" });

/** @param {Asset} asset */
const prefetch = ({ id, name, sizeBytes }) =>
  action(
    "Prefetch",
    name,
    () => [
      hostsField("Hosts"),
      note(`The hosts fetch the ${size(sizeBytes)} of ${id} unless they have them, and make ready copies for VMs.`),
      command(`asset prefetch ${quoted(id)}`),
    ],
    ({ hosts }) => call("prefetch/PrefetchAsset", { assetId: id, hosts }),
  );

/** @param {Host} host */
function hostState(host) {
  const text = word(host.state);
  if (text === "absent") return h("span", { class: "state muted" }, text);
  return [
    state(text, text === "present" ? "good" : BUSY.includes(text) ? "warn" : "bad"),
    host.error && note(host.error),
  ];
}

/**
 * What each host has of an asset; nothing if there is no such asset.
 * @param {string} heading
 * @param {string} assetId
 * @param {string} [selector] of hosts
 */
export async function hostCard(heading, assetId, selector) {
  const answer = await ifFound(call("prefetch/LocateAsset", { assetId, hosts: selector }));
  if (!answer) return;
  const { asset, hosts } = answer;
  if (!document.hidden && hosts?.some((host) => BUSY.includes(word(host.state)))) refresh("BUSY_HOSTS");
  /** @type {(cell: (host: Host) => Content) => (host: Host) => Content} */
  const ifKnown = (cell) => (host) => word(host.state) !== "unreachable" && cell(host);
  return card(
    heading,
    may("consumer") && h("div", {}, prefetch(asset)),
    table("hosts", hosts, {
      Host: (host) => h("strong", {}, host.nodeId),
      State: hostState,
      Bytes: ifKnown((host) => `${size(host.presentBytes)} of ${size(asset.sizeBytes)}`),
      Progress: ifKnown((host) =>
        h("progress", {
          max: String(number(asset.sizeBytes)),
          value: String(number(host.presentBytes)),
          "aria-label": host.nodeId,
        }),
      ),
      "Ready copies": ifKnown((host) => count(host.readyCopies)),
      Labels: (host) => labels(host.labels),
    }),
    command(`asset where ${quoted(asset.id)}`, { hosts: selector }),
  );
}
