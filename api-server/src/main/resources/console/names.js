// Shows assets so that people can tell them apart, and lets people pick one.
import { call } from "./api.js";
import { address, assetLink, button, h, labels, note, problem, replace } from "./dom.js";
import { age } from "./format.js";

const IDS_MAX = 1000;
const PICKED_FROM = 6;

/** The name of an asset above its id. @type {(asset: {id: string, name: string}, channels?: string[]) => HTMLElement} */
export const identity = ({ id, name }, channels = []) =>
  h(
    "div",
    { class: "identity" },
    h(
      "div",
      {},
      assetLink(id, name),
      channels.map((channel) =>
        h("a", { class: "label channel", href: address("channel", { name: channel }) }, channel),
      ),
    ),
    h("code", { class: "muted" }, id),
  );

/** Looks up names, and returns a function that shows an id with its name and its label "version". @param {(string | undefined)[]} ids */
export async function named(ids) {
  const wanted = [...new Set(ids)].filter(Boolean);
  /** @type {Map<string, Asset>} */
  const found = new Map();
  for (let from = 0; from < wanted.length; from += IDS_MAX) {
    const page = await call("search/FindAssets", { ids: wanted.slice(from, from + IDS_MAX), pageSize: IDS_MAX });
    for (const asset of page.assets ?? []) found.set(asset.id, asset);
  }
  return (/** @type {string} */ id) => {
    const { name = id, labels: { version = "" } = {} } = found.get(id) ?? {};
    return identity({ id, name: `${name} ${version}`.trim() });
  };
}

/** The names of the channels that point to each asset, or wait to. */
export async function channelsByAsset() {
  /** @type {Map<string, string[]>} */
  const byAsset = new Map();
  for (const { name, current, warming } of (await call("channel/ListChannels")).channels ?? [])
    for (const id of new Set([current?.assetId, !warming?.error && warming?.assetId]))
      if (id) byAsset.set(id, [...(byAsset.get(id) ?? []), name]);
  return byAsset;
}

/** A field for an id that searches while one types. @type {(label: string, name: string, like?: string) => Content} */
export function picker(label, name, like) {
  const input = h("input", { name, required: "", autocomplete: "off", placeholder: "search, or an id or a channel" });
  const found = h("div", { class: "picker", role: "group", "aria-label": "Matching assets" });
  // A channel keeps its type, and the next version usually has the same name.
  const present = like ? call("search/FindAssets", { ids: [like] }).then((page) => page.assets?.[0]) : undefined;

  /** @param {Asset} asset */
  function option(asset) {
    const choose = button(`Choose ${asset.id}`, () => {
      input.value = asset.id;
      input.focus();
      search();
    });
    choose.removeAttribute("aria-label");
    choose.dataset.id = asset.id;
    choose.replaceChildren(
      h("strong", {}, asset.name),
      ` ${age(asset.createdAt)} old `,
      h("code", { class: "muted" }, asset.id),
      h("span", {}, labels(asset.labels)),
    );
    return choose;
  }

  async function search() {
    const text = input.value;
    const content = await (async () => {
      const { type, name: sameName } = (await present) ?? {};
      const page = await call("search/FindAssets", { text, type, name: text ? "" : sameName, pageSize: PICKED_FROM });
      return page.assets?.map(option) ?? note("No asset matches.");
    })().catch(problem);
    if (text === input.value) replace(found, content);
  }

  input.oninput = search;
  search();
  return [h("label", {}, label, input), found];
}
