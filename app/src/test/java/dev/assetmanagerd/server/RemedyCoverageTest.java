package dev.assetmanagerd.server;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Every reason that the manual lists has a test of its remedy, or refuses no save or prepare. */
class RemedyCoverageTest {
  private static final Path MODULES = Path.of("..");

  /** Tests that meet the refusal, apply its remedy and succeed. */
  private static final Map<String, String> FOLLOWED_ELSEWHERE =
      Map.ofEntries(
          entry(
              "ASSET_UNTRUSTED", "SignatureCommandsTest#newRuleStopsOlderAssetsUntilTheyAreSigned"),
          entry(
              "HOST_MISCONFIGURED",
              "MissingPrivilegeTest#prepareSucceedsOnceTheAgentMayGiveFilesAway"),
          entry("HOST_UNFIT", "VmCallsTest#unfitVmBootsFromItsDisksOnRequestAndKeepsItsPausedSave"),
          entry(
              "OVERLOADED", "VmCallSharesTest#otherCallsAreRefusedWhileTheirVmHasAllOfItsThreads"),
          entry("SAVE_DAMAGED", "VmsTest#directoryKeepsTheOriginalsOfADamagedSave"),
          entry("SAVE_PENDING", "VmCallsTest#forkAtANodeHasTheAcceptedSaveOrSaysThatItMayNot"),
          entry("STORE_FULL", "PendingSavesTest#snapshotWaitsForAFullStore"),
          entry("STORE_NOT_OWNED", "WrongStoreTest#foreignStoreIsRefusedEvenIfItHasTheSameBlobs"),
          entry("TOO_MANY_CHECKPOINTS", "CheckpointLimitTest#saveSucceedsOnceACheckpointIsRemoved"),
          entry("VM_DIVERGED", "RecoveryDrillsTest#recordsThatArriveAfterTheRecoveryAreMerged"));

  /** Only other calls fail with these, or the agent handles them itself. */
  private static final Set<String> OF_OTHER_CALLS =
      Set.of(
          "BASE_UNREADABLE",
          "CHECKPOINT_AMBIGUOUS",
          "CHECKPOINT_NOT_FOUND",
          "CHECKSUM_MISMATCH",
          "COMPLETION_RUNNING",
          "OTHER_CLUSTER",
          "PACKING_REFUSED",
          "RECOVERY_RECORD_DAMAGED",
          "SAVE_UNCONFIRMED",
          "STAMP_OUTDATED",
          "STORE_MOVING",
          "TOO_MANY_STREAMS",
          "VM_EXISTS",
          "VM_REPLACED");

  private static List<Path> sources(String pattern) throws IOException {
    try (Stream<Path> files =
        Files.find(
            MODULES, 12, (file, any) -> file.toString().matches(".*/src/" + pattern + "\\.java"))) {
      return files.toList();
    }
  }

  private static Set<String> matches(String pattern, String text) {
    Set<String> found = new TreeSet<>();
    Pattern.compile(pattern).matcher(text).results().forEach(one -> found.add(one.group(1)));
    return found;
  }

  @Test
  void everyReasonIsAccountedFor() throws IOException {
    String page = Files.readString(Path.of("../docs/api/reasons.md"));
    Set<String> reasons =
        matches("\n\\| `([A-Z_]+)` \\|", page.substring(0, page.indexOf("## Warnings")));
    Set<String> covered =
        matches(
            "assertRefused\\(\\s*ErrorReason\\.([A-Z_]+)",
            Files.readString(sources("test/.*/RemediesTest").getFirst()));
    covered.addAll(FOLLOWED_ELSEWHERE.keySet());
    covered.addAll(OF_OTHER_CALLS);
    // No call can meet it yet: every command works at the lowest format level that nodes serve.
    covered.add("UPGRADE_NEEDED");

    assertThat(covered).containsExactlyInAnyOrderElementsOf(reasons);
  }

  @Test
  void namedTestsExist() throws IOException {
    for (String test : FOLLOWED_ELSEWHERE.values()) {
      String[] names = test.split("#", 2);
      assertThat(sources("test/.*/" + names[0]).getFirst())
          .content()
          .contains("void " + names[1] + "(");
    }
  }

  @Test
  void codeOfSavesAndPreparesUsesNoReasonOfOtherCalls() throws IOException {
    List<Path> files = sources("main/.*/(host/(prepare|files)|agent/save(/(?!upload)\\w+)?)/\\w+");
    assertThat(files).isNotEmpty();
    for (Path file : files) {
      assertThat(matches("ErrorReason\\.([A-Z_]+)", Files.readString(file)))
          .as(file.toString())
          .noneMatch(OF_OTHER_CALLS::contains);
    }
  }
}
