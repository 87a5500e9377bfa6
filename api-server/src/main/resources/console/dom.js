// Building blocks of pages. Strings always become text, never markup.

/** @type {(content: Content) => (Node | string)[]} */
const nodes = (content) => (Array.isArray(content) ? content.flatMap(nodes) : content ? [content] : []);

/** @type {<T extends keyof HTMLElementTagNameMap>(tag: T, attributes: Record<string, string>, ...content: Content[]) => HTMLElementTagNameMap[T]} */
export function h(tag, attributes, ...content) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...nodes(content));
  return element;
}

/** Changes only what differs, so that focus, selection and scrolling stay. @type {(parent: Element, content: Content) => void} */
export function replace(parent, content) {
  const wanted = [...h("div", {}, content).childNodes];
  wanted.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(node);
    else if (!old.cloneNode().isEqualNode(node.cloneNode())) old.replaceWith(node);
    else if (old instanceof Element) {
      if (old instanceof HTMLElement && node instanceof HTMLElement) old.onclick = node.onclick;
      replace(old, [...node.childNodes]);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
}

/** @param {Error} error */
export const problem = (error) => h("p", { class: "bad", role: "alert" }, error.message);

/** @param {string} text */
export const note = (text) => h("p", { class: "muted" }, text);

/** @type {(text: string, tone: "good" | "warn" | "bad") => HTMLElement} */
export const state = (text, tone) => h("span", { class: `state ${tone}` }, text);

/** @type {(text: string, action?: Content) => HTMLElement} */
export const title = (text, action) => h("div", { class: "row spread" }, h("h1", {}, text), action);

/** @type {(heading: string, ...content: Content[]) => HTMLElement} */
export const card = (heading, ...content) => h("section", {}, h("h2", {}, heading), content);

/** @param {Content[]} cards */
export const columns = (...cards) => h("div", { class: "columns" }, cards);

/** @type {(look: "facts" | "figures", values: Record<string, Content>) => HTMLElement} */
export const pairs = (look, values) =>
  h(
    "dl",
    { class: look },
    Object.entries(values).map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))),
  );

/** @param {Labels} all */
export const labels = (all = {}) =>
  Object.keys(all)
    .sort()
    .map((key) => h("span", { class: "label" }, `${key}=${all[key]}`));

/** @type {(text: string, onclick: () => void, label?: string) => HTMLElement} */
export const button = (text, onclick, label = text) =>
  Object.assign(h("button", { type: "button", "aria-label": label }, text), { onclick });

/** @type {(page: string, query: Labels) => string} */
export const address = (page, query) => `#${page}?${new URLSearchParams(query)}`;

/** @type {(id: string, text?: string) => HTMLElement} */
export const assetLink = (id, text = id) => h("a", { href: address("asset", { id }), title: id }, text);

/** @param {string[]} names */
export const tableHead = (names) =>
  h(
    "thead",
    {},
    h(
      "tr",
      {},
      names.map((name) => h("th", { scope: "col" }, name)),
    ),
  );

/**
 * @template T
 * @param {string} what the rows are
 * @param {T[] | undefined} rows
 * @param {Record<string, false | ((row: T) => Content)>} cells by column; false leaves it out
 */
export function table(what, rows, cells) {
  if (!rows?.length) return note(`There are no ${what}.`);
  const body = rows.map((row) =>
    h(
      "tr",
      {},
      Object.values(cells).map((cell) => cell && h("td", {}, cell(row))),
    ),
  );
  return h(
    "div",
    { class: "scroll", tabindex: "0", role: "group", "aria-label": what },
    h("table", {}, tableHead(Object.keys(cells).filter((name) => cells[name])), h("tbody", {}, body)),
  );
}

/** @type {(page: string, query: Labels, token?: string, name?: string) => Content} */
export const nextPage = (page, query, token, name = "page") =>
  token && h("a", { href: address(page, { ...query, [name]: token }) }, "Next page");

/** Quotes a word for a shell. @param {string} word */
export const quoted = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

/** The command line that does the same. @type {(words: string, options?: Record<string, string | string[] | undefined>, rest?: string) => HTMLElement} */
export function command(words, options = {}, rest = "") {
  const given = Object.entries(options).flatMap(([name, values]) =>
    [values].flat().map((value) => (value ? ` --${name}=${quoted(value)}` : "")),
  );
  return h("code", { class: "command" }, `assetmanagerd ${words}${given.join("")}${rest}`);
}
