import { call } from "../api.js";
import { card, command, h, nextPage, state, table, title } from "../dom.js";
import { number, time } from "../format.js";
import { field, filters } from "../forms.js";
import { live } from "../live.js";

/** @type {(heading: string, query: Labels) => HTMLElement} */
export function eventCard(heading, query) {
  const wanted = { caller: query.caller, method: query.method, id: query.id };
  return card(
    heading,
    live(["ASSET", "LEASE", "CHANNEL", "CLOCK"], async () => {
      const page = await call("audit/ListEvents", { ...wanted, pageSize: 50, pageToken: query.page });
      return [
        table(page.nextPageToken ? "events on this page" : "events", page.events, {
          Time: (event) => time(number(event.timeMillis) / 1000),
          Caller: (event) => event.caller,
          Action: (event) => event.action,
          Ids: (event) => h("p", {}, event.ids?.join(", ")),
          Outcome: (event) => (event.refusal ? state(event.refusal, "bad") : state("done", "good")),
        }),
        nextPage("audit", query, page.nextPageToken),
      ];
    }),
    command("audit list", wanted),
  );
}

/** @param {Labels} query */
export const audit = (query) => [
  title("Audit"),
  filters(
    "audit",
    query,
    field("Caller", "caller"),
    field("Method", "method", { placeholder: "DeleteAsset" }),
    field("Id", "id"),
  ),
  eventCard("Changes, the latest first", query),
];
