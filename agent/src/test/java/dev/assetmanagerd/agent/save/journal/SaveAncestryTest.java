package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.GetSetResponse;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A prepare gets a pending save only if that save will become the head. */
class SaveAncestryTest extends JournalFixture {
  private static final String ROOT = "a".repeat(64);

  /**
   * @param parents the moments of its pending ancestors, newest first
   */
  private SaveEntry accept(int moment, int... parents) throws IOException {
    SaveEntry.Builder entry = draft(moment);
    entry.getSetBuilder().getVmBuilder().setName("vm");
    IntStream.concat(IntStream.of(moment), IntStream.of(parents))
        .forEach(one -> entry.getContentBuilder().addHistory("s" + one).addMarks("s" + one));
    entry.getContentBuilder().addHistory("root").addMarks(ROOT);
    return journal.accept(entry.build(), copy(moment, Form.PLAIN));
  }

  private static GetSetResponse.Builder head(String id, String checksum) {
    return GetSetResponse.newBuilder().setAsset(Asset.newBuilder().setId(id).setChecksum(checksum));
  }

  private String newest(GetSetResponse.Builder head, SaveEntry... pending) {
    return new SaveAncestry(journal)
        .newest(List.of(pending), head.build())
        .map(SaveEntry::getToken)
        .orElse("none");
  }

  @Test
  void lastDescendantOfTheHeadWinsOverALaterSibling() throws IOException {
    SaveEntry[] pending = {accept(1), accept(2, 1), accept(3)};

    assertThat(newest(head("root", ROOT), pending)).isEqualTo("s2");
    assertThat(newest(head("root", "b".repeat(64)), pending)).as("a reused id").isEqualTo("none");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void parentThatHasJustBeenStoredIsRecognised(boolean nodeNamesTheToken) throws IOException {
    GetSetResponse.Builder head = head(accept(1).getToken(), "b".repeat(64));
    if (nodeNamesTheToken) {
      head.getSnapshotBuilder().setPublication(SaveRequestChecks.markOf("s1"));
    }

    assertThat(newest(head, accept(2, 1))).isEqualTo("s2");
    assertThat(newest(head, accept(3))).isEqualTo("none");
  }

  @Test
  void storedAncestorIsNamedByItsChecksum() throws IOException {
    SaveEntry parent = accept(1);
    SaveEntry child = accept(2, 1);
    journal.update(parent, entry -> entry.getDurableBuilder().setChecksum("sum"));

    assertThat(new SaveAncestry(journal).ancestry(child.getContent()))
        .endsWith("s1@sum", "root@" + ROOT);
  }

  @Test
  void childOfALostSaveIsLostUnlessThatWasDamagedOrOfAnotherClaim() throws IOException {
    SaveAncestry lineage = new SaveAncestry(journal);
    SaveEntry parent = accept(1);
    SaveEntry child = accept(2, 1);
    journal.update(parent, entry -> entry.setLost("overtaken"));

    assertThat(newest(head("root", ROOT), parent, child)).isEqualTo("none");
    assertThat(lineage.conflict(child, CheckSnapshotResponse.getDefaultInstance()))
        .contains("overtaken");
    assertThat(lineage.lost(child.toBuilder().setSet(child.getSet().toBuilder().setClaim(7))))
        .isEmpty();

    journal.update(parent, entry -> entry.setDamaged(true));
    assertThat(lineage.lost(parent)).isPresent();
    assertThat(lineage.lost(child)).isEmpty();
  }

  @Test
  void conflictOnAPendingParentCountsOnlyFromAClusterWithRevisions() throws IOException {
    SaveAncestry lineage = new SaveAncestry(journal);
    SaveEntry first = accept(1);
    var onPending = first.toBuilder().setParent(draft(0).getContent());
    var verdict = CheckSnapshotResponse.newBuilder().setConflict("moved");

    assertThat(lineage.conflict(first, verdict.build())).contains("moved");
    assertThat(lineage.conflict(onPending, verdict.build())).isEmpty();
    assertThat(lineage.conflict(onPending, verdict.setRevision(1).build())).contains("moved");
  }
}
