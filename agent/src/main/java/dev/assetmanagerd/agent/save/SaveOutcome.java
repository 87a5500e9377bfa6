package dev.assetmanagerd.agent.save;

import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Warning;
import java.util.List;
import java.util.Optional;

/**
 * What a call has saved.
 *
 * @param entry empty if nothing has changed, so that the VM's last save stays its head
 * @param warnings those that the entry does not have
 */
public record SaveOutcome(Optional<SaveEntry> entry, List<Warning> warnings) {
  public static SaveOutcome of(SaveEntry entry, Warning... warnings) {
    return new SaveOutcome(Optional.of(entry), List.of(warnings));
  }
}
