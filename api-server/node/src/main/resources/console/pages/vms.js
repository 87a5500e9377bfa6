// The list of VMs, and the page of one.
import { call, ifFound } from "../api.js";
import {
  assetLink,
  card,
  command,
  h,
  labels,
  message,
  nextPage,
  note,
  pairs,
  quoted,
  state,
  table,
  title,
  vmLink,
} from "../dom.js";
import { age, count, lasting, number, parseLabels, size, splitLabels, time } from "../format.js";
import { choice, field, filters } from "../forms.js";
import { live } from "../live.js";
import { since } from "./assets.js";

const STUCK_SECONDS = 300;

/** The watch stream tells of saves, but not of owners. */
const KINDS = ["ASSET", "CLOCK"];

/** The answer, or nothing if the cluster's format level has no VMs. @type {<T>(answer: Promise<T>) => Promise<T | undefined>} */
export const ifUpgraded = (answer) =>
  answer.catch((error) => (error.code === "failed_precondition" ? undefined : Promise.reject(error)));

const notUpgraded = () =>
  note('VMs appear here after "cluster upgrade". Until then, the page of sets lists their snapshots.');

/** Says why a save is stuck; nothing if it is on its way. @param {PendingSave} save */
export function whyStuck({ lost, problem, acceptedAt }) {
  if (lost) return "It can never become the head. Its host keeps it until somebody discards it.";
  if (problem) return problem;
  if (Date.now() / 1000 - number(acceptedAt) > STUCK_SECONDS) return `It has waited for ${age(acceptedAt)}.`;
}

/** @param {Vm} vm */
const condition = ({ state: text, head, pending = [] }) =>
  [
    state(text, text === "deleted" ? "bad" : text === "releasing" ? "warn" : "good"),
    head?.damaged && state("damaged", "bad"),
    pending.length > 0 && state(`${count(pending.length)} pending`, "warn"),
    pending.some(whyStuck) && state("stuck", "bad"),
  ].map((each) => each && h("div", {}, each));

/** @param {Vm} vm */
function expiry({ expiresAt, options }) {
  if (number(expiresAt)) return time(expiresAt).slice(0, -3);
  return number(options?.ttlSeconds) ? "not while owned" : "never";
}

/** @param {Labels} query */
async function list(query) {
  const page = await ifUpgraded(
    call("vm/ListVms", {
      search: query.text?.trim(),
      labels: parseLabels(query.labels),
      pending: query.only === "pending",
      deleted: query.only === "deleted",
      pageSize: 50,
      pageToken: query.page,
    }),
  );
  if (!page) return notUpgraded();
  return [
    table("matching VMs", page.vms, {
      Name: (vm) => [h("p", { class: "name" }, vmLink(vm.name)), h("p", {}, labels(vm.options?.labels, "vms"))],
      State: condition,
      Owner: ({ owner }) => owner && h("p", { title: owner.directory }, owner.host),
      Saved: ({ head }) => head && [since(head.createdAt), " ago"],
      [query.only === "deleted" ? "Ended" : "Expires"]: expiry,
      Stored: (vm) => size(vm.storedBytes),
    }),
    nextPage("vms", query, page.nextPageToken),
  ];
}

/** @param {Labels} query */
export function vms(query) {
  const text = query.text?.trim();
  const only = ["pending", "deleted"].includes(query.only) ? ` --${query.only}` : "";
  return [
    title("VMs"),
    filters(
      "vms",
      query,
      field("Search", "text", { type: "search", placeholder: "a part of the name" }),
      field("Labels", "labels", { placeholder: "team=web, plan=free" }),
      choice("Only", "only", [
        ["", "existing"],
        ["pending", "with pending saves"],
        ["deleted", "deleted or expired"],
      ]),
    ),
    card(
      "By name",
      live(KINDS, () => list(query)),
      command(
        `vm list${only}`,
        { label: splitLabels(query.labels) },
        text && `${text.startsWith("-") ? " --" : ""} ${quoted(text)}`,
      ),
    ),
  ];
}

/** @param {string} name */
async function details(name) {
  const vm = (await ifFound(call("vm/GetVm", { name })))?.vm;
  if (!vm)
    return card(
      "No VM has this name",
      note("If it was deleted or has expired lately, this brings it back:"),
      command(`vm undelete ${quoted(name)}`),
    );
  const { owner, options, pending = [] } = vm;
  return [
    card(
      "Record",
      pairs("facts", {
        State: h("div", { class: "row" }, condition(vm)),
        Owner: owner
          ? [`${owner.host}, since ${time(owner.since)}`, h("p", {}, h("code", {}, owner.directory))]
          : "none",
        Labels: labels(options?.labels, "vms"),
        Monitor: options?.monitor || "not set",
        Keep: `${count(options?.keep)}, and all checkpoints`,
        TTL: number(options?.ttlSeconds) ? `${lasting(options?.ttlSeconds)} without an owner` : "none",
        Expires: expiry(vm),
        Created: time(vm.createdAt),
        Stored: size(vm.storedBytes),
      }),
      command(`vm get ${quoted(name)}`),
    ),
    pending.length > 0 &&
      card(
        "Pending saves, which only their host has",
        table("pending saves", pending, {
          Save: (save) => h("p", { class: "name" }, save.id),
          Host: (save) => h("p", {}, save.host),
          Accepted: (save) => time(save.acceptedAt),
          State(save) {
            const why = whyStuck(save);
            return why ? [state("stuck", "bad"), message(why)] : state("uploading", "warn");
          },
        }),
      ),
    card(
      "History, the head first",
      table("saves", vm.saves, {
        Save: (save) => h("p", { class: "name" }, assetLink(save.id)),
        Checkpoint: (save) => save.checkpoint && h("p", {}, save.checkpoint),
        Created: (save) => time(save.createdAt),
        Start: (save) => (save.damaged ? state("damaged", "bad") : save.resume ? "resume" : "boot"),
        "Full size": (save) => size(save.fullBytes),
        Stored: (save) => size(save.storedBytes),
      }),
      note("Bytes that several sets share count for one of them."),
    ),
  ];
}

/** @param {Labels} query */
export const vm = ({ name = "" }) => [
  title(name || "VM"),
  live(KINDS, async () => (await ifUpgraded(details(name))) ?? notUpgraded()),
];
