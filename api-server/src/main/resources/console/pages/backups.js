import { call } from "../api.js";
import { card, command, h, note, state, table, title } from "../dom.js";
import { number, size, time, word } from "../format.js";
import { action } from "../forms.js";
import { live } from "../live.js";

const backUp = () =>
  action(
    "Back up",
    "the registry",
    () => [
      note(
        "The leader writes a copy of the registry to BACKUP_LOCATION, and keeps its blobs. Backups beyond BACKUP_KEEP are then deleted, the oldest first.",
      ),
      command("backup create"),
    ],
    () => call("backup/CreateBackup"),
  );

export const backups = () =>
  live(["CLOCK"], async () => {
    const answer = await call("backup/ListBackups");
    return [
      title("Backups", answer.hasPlace && backUp()),
      card(
        "The latest first",
        !answer.hasPlace && note("BACKUP_LOCATION is not set, so only the command line can make backups."),
        table(
          "backups",
          answer.backups?.sort((a, b) => number(b.begunAt) - number(a.begunAt)),
          {
            Begun: (backup) => time(backup.begunAt),
            State: (backup) => state(word(backup.state), word(backup.state) === "complete" ? "good" : "warn"),
            Size: (backup) => size(backup.sizeBytes),
            Id: (backup) => backup.id,
            Location: (backup) => h("p", {}, backup.location || "with the client"),
          },
        ),
        command("backup list"),
      ),
    ];
  });
