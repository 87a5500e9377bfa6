package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.pack.PackFiles;
import dev.assetmanagerd.agent.save.pack.SingleBasePacker;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A resume and a pack get the bytes that were accepted, or DATA_LOSS. */
class PendingSaveFileTest extends JournalFixture {
  private static final PackThreads THREADS = new PackThreads();
  private static final SetFile PLANNED = SetFile.newBuilder().setName(MEMORY).build();

  private void assertLost(int moment) {
    String message = "DATA_LOSS: file \"memory\" of snapshot \"s" + moment + "\"";
    assertThatThrownBy(() -> file(moment).hold()).hasMessageStartingWith(message);
    assertThatThrownBy(() -> new SingleBasePacker(file(moment)).write(Optional.empty()))
        .hasMessageStartingWith(message);
  }

  /** Packs on the durable set, and expands with the store's copy of the base. */
  private void assertPacks(int moment) throws IOException {
    Pack pack =
        new SingleBasePacker(file(moment))
            .write(Optional.of(Manifests.nextBase(durable().getVariant().getFiles(0))));
    assertThat(pack.getBaseId()).isEqualTo("base");
    Path expanded = Files.createTempFile(temp, "expanded", "");
    Packs.expand(
        SetFile.newBuilder().setSizeBytes(8L * PAGE).setPack(pack).build(),
        file(moment).path(Form.PACK),
        Optional.of(temp.resolve("store/base")),
        expanded,
        THREADS);
    assertThat(expanded).hasBinaryContent(memory(moment));
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void damagedCopyOrDiffIsLost(Harm harm) throws IOException {
    SaveEntry full = acceptFull(1);
    acceptDiff(2, durable());
    harm.to(file(1).path(Form.PLAIN));
    harm.to(file(2).path(Form.DIFF));
    restart();
    assertLost(1);
    assertLost(2);
    assertThat(journal.saved().asParent(full.getContent(), MEMORY, true)).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void damagedParentIsFetchedAgain(Harm harm) throws IOException {
    acceptDiff(1, durable());
    harm.to(file(1).path(Form.LINK));
    assertPacks(1);
    assertResumes(1);
  }

  @Test
  void trustedFileThatCannotBePlacedIsReadByTheNextAttempt() throws IOException {
    acceptFull(0);
    file(0).files().trusted.add(file(0).path(Form.PLAIN));

    try (LocalBlob held = file(0).files().held(file(0).path(Form.PLAIN))) {
      assertThat(held.isIntact(/* fromDrive= */ true)).isFalse();
      assertThat(file(0).files().trusted.contains(held.path())).isFalse();
      assertThat(held.isIntact(/* fromDrive= */ true)).as("no endless attempts").isTrue();
    }
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void damagedInheritedFileIsFetchedAgain(Harm harm) throws IOException {
    acceptLinked(draft(0).setContent(durable()), journal.begin("s0", "s0"), durable());
    harm.to(file(0).path(Form.LINK));
    assertResumes(0);
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void damagedBaseIsFetchedAgain(Harm harm) throws IOException {
    var _ = journal.accept(draft(1).setParent(durable()).build(), copy(1, Form.PLAIN));
    try (LocalBlob base = journal.saved().hold(durable(), MEMORY)) {
      harm.to(base.path());
    }
    assertPacks(1);
  }

  @Test
  void diffIsLostIfNobodyHasItsParent() throws IOException {
    acceptDiff(2, acceptFull(1).getContent());
    acceptDiff(3, durable());
    Harm.FLIP.to(file(1).path(Form.PLAIN));
    Harm.FLIP.to(file(3).path(Form.LINK));
    Harm.DELETE.to(temp.resolve("store/base"));
    assertLost(2);
    assertLost(3);
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void damagedMergeAndPackAreWrittenAgain(Harm harm) throws IOException {
    acceptDiff(1, durable());
    assertPacks(1);
    assertResumes(1);
    restart();
    assertThat(new PackFiles(file(1)).isIntact(PLANNED)).isTrue();
    harm.to(file(1).path(Form.PLAIN));
    harm.to(file(1).path(Form.PACK));
    assertThat(new PackFiles(file(1)).isIntact(PLANNED)).isFalse();
    assertPacks(1);
    assertResumes(1);
  }

  @Test
  void mergedFileOutlivesItsDiff() throws IOException {
    acceptDiff(1, durable());
    assertResumes(1);
    Harm.CUT.to(file(1).path(Form.DIFF));
    restart();
    assertPacks(1);
  }

  @Test
  void entriesWithoutChecksumsStillFindCutFilesAndDamagedParents() throws IOException {
    restartWithOldEntry(acceptFull(1));
    restartWithOldEntry(acceptDiff(2, durable()));
    Harm.CUT.to(file(1).path(Form.PLAIN));
    Harm.FLIP.to(file(2).path(Form.LINK));
    assertLost(1);
    assertPacks(2);
  }

  /** Makes moment 1 durable, with only its pack and the base of that in the cache. */
  private KnownSet packedParent() throws IOException {
    acceptDiff(1, durable());
    assertPacks(1);
    Path pack = Files.copy(file(1).path(Form.PACK), temp.resolve("store/pack"));
    String checksum = Manifests.checksum(ByteString.copyFrom(Files.readAllBytes(pack)));
    KnownSet.Builder set = durable().toBuilder();
    Asset member =
        set.addMembersBuilder()
            .setId("pack")
            .setChecksum(checksum)
            .setSizeBytes(Files.size(pack))
            .build();
    set.getVariantBuilder()
        .getFilesBuilder(0)
        .setAssetId("pack")
        .setChecksum(checksum)
        .setPack(Packs.describe(pack).getPack());
    journal.durableSets().holdBase(member, 0).close();
    return set.build();
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void diffLiesOverAPackThatIsFetchedAgainIfDamaged(Harm harm) throws IOException {
    KnownSet parent = packedParent();
    PendingSaveFiles files = copy(2, Form.DIFF);
    SaveEntry.Builder entry =
        draft(2)
            .setParent(parent)
            .putDiffs(MEMORY, JournalMessages.diff(List.of(new Data(0, PAGE))).build());
    try (DiffParentFile old = journal.saved().asParent(parent, MEMORY, true).orElseThrow()) {
      assertThat(old.links()).hasSize(2);
      assertThat(old.links().getFirst().blob().path())
          .hasSameBinaryContentAs(temp.resolve("store/pack"));
      link(old, entry, files);
    }
    SaveEntry accepted = journal.accept(entry.build(), files);
    journal.update(accepted, SaveEntry.Builder::clearLinked); // as format level 9 wrote it
    restart();
    assertThat(file(2).files().linked(MEMORY)).isEqualTo(accepted.getLinkedOrThrow(MEMORY));
    assertPacks(2);

    harm.to(file(2).path(Form.LINK_BASE));
    harm.to(file(2).path(Form.LINK_PACK));
    restart();

    assertResumes(2);
  }

  @Test
  void resumeOfADiffWritesOnlyTheFileThatTheVmGets() throws IOException {
    acceptDiff(1, durable());

    try (LocalBlob merged = file(1).holdForVm()) {
      assertThat(merged.isMovable()).isTrue();
      Files.move(merged.path(), temp.resolve("vm"));
    }

    assertThat(temp.resolve("vm")).hasBinaryContent(memory(1));
    assertThat(file(1).path(Form.PLAIN)).doesNotExist();
  }

  @Test
  void diffOverAnEntryWithoutChecksumsKnowsWhatItsLinkMustContain() throws IOException {
    SaveEntry full = acceptFull(1);
    restartWithOldEntry(full);
    SaveEntry.Builder second =
        draft(2)
            .setParent(full.getContent())
            .putDiffs(MEMORY, JournalMessages.diff(List.of(new Data(0, PAGE))).build());
    restartWithOldEntry(acceptLinked(second, copy(2, Form.DIFF), full.getContent()));

    try (DiffParentFile parent = file(2).asParent(true).orElseThrow()) {
      assertThat(parent.links().getFirst().checksum())
          .contains(PendingSaveFiles.checksumOf(SparseCrc.of(file(1).path(Form.PLAIN))));
    }
  }

  @Test
  void inheritedFileThatChangesWhileItIsReadIsNotUsed() throws IOException {
    acceptLinked(draft(0).setContent(durable()), journal.begin("s0", "s0"), durable());
    file(0).read(bytes -> bytes.crc(THREADS));

    assertThatThrownBy(() -> file(0).read(damaging(file(0).path(Form.LINK))))
        .hasMessageContaining("changed while it was read");
  }

  @Test
  void diffThatChangesWhileItIsMergedWithAFetchedParentIsLost() throws IOException {
    acceptDiff(1, durable());
    Harm.DELETE.to(file(1).path(Form.LINK));

    assertThatThrownBy(() -> file(1).read(damaging(file(1).path(Form.DIFF))))
        .hasMessageStartingWith("DATA_LOSS");
  }

  private static PendingSaveFile.Pass damaging(Path file) {
    return bytes -> {
      Harm.FLIP.to(file);
      return bytes.crc(THREADS);
    };
  }

  @Test
  void failureOfTheReaderDoesNotMarkAnIntactFileAsLost() throws IOException {
    acceptFull(1);

    assertThatThrownBy(() ->
            file(1)
                .read(bytes -> {
                  throw new IOException("disk full");
                }))
        .hasMessage("disk full");
  }

  @Test
  void diffOverADamagedLinkIsNoParent() throws IOException {
    acceptDiff(1, durable());
    try (DiffParentFile unchecked = file(1).asParent(false).orElseThrow()) {
      assertThat(DiffRanges.bytes(unchecked.rangesWith(List.of(new Data(2L * PAGE, 3L * PAGE)))))
          .isEqualTo(2L * PAGE);
    }
    Harm.FLIP.to(file(1).path(Form.LINK));

    assertThat(file(1).asParent(true)).isEmpty();
  }

  @Test
  void secondDiffIsReadFromItsLinkOrElseFromItsParent() throws IOException {
    KnownSet parent = acceptDiff(1, durable()).getContent();
    PendingSaveFiles files = copy(2, Form.DIFF);
    SaveEntry.Builder entry =
        draft(2)
            .setParent(parent)
            .putDiffs(MEMORY, JournalMessages.diff(List.of(new Data(0, PAGE))).build());
    try (DiffParentFile old = file(1).asParent(true).orElseThrow()) {
      link(old, entry, files);
    }
    var _ = journal.accept(entry.build(), files);
    assertResumes(1);
    file(2).asParent(true).orElseThrow().close();

    Harm.DELETE.to(file(2).path(Form.LINK));
    assertResumes(2);
  }

  @Test
  void truncatedDiffWithoutAChecksumIsLost() throws IOException {
    restartWithOldEntry(acceptDiff(1, durable()));
    Harm.CUT.to(file(1).path(Form.DIFF));

    assertLost(1);
  }

  @Test
  void pageThatMatchesOnlyADamagedBaseIsStored() throws IOException {
    var _ = journal.accept(draft(1).setParent(durable()).build(), copy(1, Form.PLAIN));
    try (LocalBlob base = journal.saved().hold(durable(), MEMORY)) {
      FileTime time = Files.getLastModifiedTime(base.path());
      FileModes.setPermissions(base.path(), "rw-------");
      Files.setLastModifiedTime(Files.write(base.path(), memory(1)), time);
    }

    assertPacks(1);
  }
}
