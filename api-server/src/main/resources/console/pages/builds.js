import { call } from "../api.js";
import { assetLink, card, command, h, nextPage, state, table, title } from "../dom.js";
import { count, number, time } from "../format.js";
import { live } from "../live.js";

/** @param {Labels} query */
export const builds = (query) => [
  title("Builds"),
  card(
    "The last seven days",
    live(["BUILD"], async () => {
      const page = await call("build/ListBuilds", { pageToken: query.page });
      return [
        table(
          "builds",
          page.builds?.sort((a, b) => number(b.requestedAt) - number(a.requestedAt)),
          {
            Image: (build) => build.dockerImage,
            Status: (build) =>
              state(build.status, build.status === "failed" ? "bad" : build.status === "completed" ? "good" : "warn"),
            Progress: (build) =>
              h("progress", { max: "100", value: count(build.progressPercent), "aria-label": build.dockerImage }),
            Requested: (build) => time(build.requestedAt),
            "Step or result": (build) =>
              build.assetId ? assetLink(build.assetId) : h("p", {}, build.errorMessage || build.currentStep),
          },
        ),
        nextPage("builds", query, page.nextPageToken),
      ];
    }),
    command("build list"),
  ),
];
