// Draws the frame, and the page that the address names.
import { identify, may, signInOrOut } from "./caller.js";
import { h, note, problem, replace, state, title } from "./dom.js";
import { follow, forgetPage } from "./live.js";
import { asset } from "./pages/asset.js";
import { assets } from "./pages/assets.js";
import { audit } from "./pages/audit.js";
import { backups } from "./pages/backups.js";
import { builds } from "./pages/builds.js";
import { channel, channels } from "./pages/channels.js";
import { cluster } from "./pages/cluster.js";
import { garbage } from "./pages/garbage.js";
import { hosts } from "./pages/hosts.js";
import { leases } from "./pages/leases.js";
import { storage } from "./pages/storage.js";

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

function show() {
  /** @type {Map<string, (query: Labels) => Content>} */
  const pages = new Map(
    Object.entries({
      cluster,
      assets,
      channels,
      hosts,
      leases,
      builds,
      storage,
      ...(may("operator") && { garbage, audit, backups }),
    }),
  );
  const [name, query] = (location.hash.slice(1) || "cluster").split("?");
  const [page, current] =
    name === "asset" ? [asset, "assets"] : name === "channel" ? [channel, "channels"] : [pages.get(name), name];
  replace(
    element("pages"),
    [...pages.keys()].map((each) =>
      h(
        "a",
        { href: `#${each}`, ...(each === current && { "aria-current": "page" }) },
        each[0].toUpperCase() + each.slice(1),
      ),
    ),
  );
  forgetPage();
  element("main").replaceChildren();
  replace(
    element("main"),
    page?.(Object.fromEntries(new URLSearchParams(query))) ?? [
      title("No such page"),
      note("It does not exist, or it needs the role operator."),
    ],
  );
  document.title = `${current} · ${element("place").textContent}`;
}

identify().then(
  (overview) => {
    replace(element("place"), `${overview.clusterId} at ${overview.nodeId}`);
    replace(element("caller"), [note(overview.caller), signInOrOut()]);
    addEventListener("hashchange", () => {
      show();
      element("main").focus();
    });
    show();
    follow((connected) =>
      replace(element("connection"), connected ? state("Live", "good") : state("Reconnecting", "bad")),
    );
  },
  (error) => replace(element("main"), [title("Sign in", signInOrOut()), problem(error)]),
);
