package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.capture.DiffUnusableException;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Saves of a layered file pile up, as in an outage. */
class PendingChainTest extends SaveFixture {
  private static final int CHANGE = 128 << 10;

  private final Random random = new Random(1);
  private final byte[] memory = new byte[24 * CHANGE];
  private SaveEntry last;

  @BeforeEach
  void saveOnce() throws IOException {
    prepare(FIRECRACKER);
    random.nextBytes(memory);
    change(false);
  }

  private void change(boolean diff) throws IOException {
    byte[] pages = new byte[CHANGE];
    random.nextBytes(pages);
    int at = random.nextInt((memory.length - CHANGE) / PAGE) * PAGE;
    System.arraycopy(pages, 0, memory, at, CHANGE);
    write("saved", "");
    try (RandomAccessFile out = new RandomAccessFile(vm.resolve("saved").toFile(), "rw")) {
      out.setLength(memory.length);
      out.seek(diff ? at : 0);
      out.write(diff ? pages : memory);
    }
    touch("saved");
    write("state", "a state");
    last = save(paused("saved", diff));
  }

  private void assertResumes() throws IOException {
    try (LocalBlob bytes = journal.saved().hold(last.getContent(), "memory")) {
      assertThat(Arrays.mismatch(Files.readAllBytes(bytes.path()), memory)).isEqualTo(-1);
    }
  }

  /** Counts reserved space too, and hard links once. */
  private long pendingBytes() throws IOException {
    Map<Object, Long> sizes = new HashMap<>();
    for (Path save : ChecksummedFiles.list(home.resolve("cache/pending"))) {
      for (Path file : ChecksummedFiles.list(save)) {
        sizes.put(Files.getAttribute(file, "unix:ino"), Files.size(file));
      }
    }
    return sizes.values().stream().mapToLong(Long::longValue).sum();
  }

  private void discardAllButTheLast() throws IOException {
    for (SaveEntry entry : journal.pending()) {
      if (entry.getNumber() < last.getNumber()) {
        journal.discard(entry, ended -> {});
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void savesTakeAtMostThreeTimesTheirChangesAndOutlastTheirParents(boolean diff)
      throws IOException {
    long before = pendingBytes();
    for (int i = 0; i < 20; i++) {
      change(diff);
    }
    assertThat(pendingBytes() - before).isLessThan(3L * 20 * CHANGE);
    discardAllButTheLast();
    restart();
    assertResumes();
  }

  @Test
  void chainStaysShortIfUploadsAreAlwaysOneSaveBehind() throws IOException {
    for (int i = 0; i < 14; i++) {
      change(true);
      discardAllButTheLast();
      assertThat(last.getLinkedOrThrow("memory").getDiffs()).isLessThan(10);
    }
    assertResumes();
  }

  private void damage(String glob) throws IOException {
    Path file = DurableFiles.list(journal.files(last).orElseThrow().directory(), glob).getFirst();
    byte[] bytes = Files.readAllBytes(file);
    bytes[0] ^= 1;
    Files.write(file, bytes);
  }

  @Test
  void damagedEarlierDiffIsNeverUsed() throws IOException {
    change(true);
    change(true);
    damage("*.link_diff");
    assertThatThrownBy(this::assertResumes).hasMessageStartingWith("DATA_LOSS");
    assertThatThrownBy(() -> change(true)).isInstanceOf(DiffUnusableException.class);
    change(false);
    assertResumes();
  }

  @Test
  void lossAtTheStartOfALongChainIsFoundOnceAndReportedBriefly() throws IOException {
    change(true);
    SaveEntry first = last;
    for (int i = 0; i < 10; i++) {
      change(true);
    }
    Path diff = journal.files(first).orElseThrow().path("memory", PendingSaveFiles.Form.DIFF);
    byte[] intact = Files.readAllBytes(diff);
    Files.write(diff, new byte[intact.length]);
    assertThatThrownBy(this::assertResumes)
        .hasMessageContainingAll(first.getToken() + " is lost", "its diff is damaged")
        .hasMessageNotContaining("s7 is lost");

    // An ancestor that was read again would now blame its own diff.
    SaveEntry parent = journal.find(last.getParent().getPublication()).orElseThrow();
    Files.delete(journal.files(parent).orElseThrow().path("memory", PendingSaveFiles.Form.DIFF));
    assertThatThrownBy(this::assertResumes)
        .hasMessageContaining("/" + first.getToken() + " is lost");
    Files.write(diff, intact);
    assertResumes();
  }

  @Test
  void parentStandsInForADamagedDescription() throws IOException {
    change(true);
    change(true);
    damage("*.link_ranges");
    assertResumes();
  }

  @Test
  void agentThatKnowsNoChainsStillReadsTheRightBytes() throws IOException {
    change(true);
    change(true);
    Files.write(
        home.resolve("agent/snapshots/" + last.getToken()),
        ChecksummedFiles.encode(last.toBuilder().clearLinked().build()));
    restart();
    assertResumes();
  }
}
