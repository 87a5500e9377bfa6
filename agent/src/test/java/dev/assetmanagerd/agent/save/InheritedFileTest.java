package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.save.capture.DiffUnusableException;
import dev.assetmanagerd.agent.save.journal.JournalFixture;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.storage.file.FileModes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A save takes a file from the prepared set only if the VM still has those bytes. */
class InheritedFileTest extends SaveFixture {
  @BeforeEach
  void boot() throws IOException {
    prepare(FIRECRACKER);
  }

  @Test
  void preparedLinkIsInheritedWithoutTheStore() throws IOException {
    Files.createLink(home.resolve("cached"), vm.resolve("vmlinux"));
    assertThat(stored(save(stopped()), "vmlinux")).isEqualTo("kernel");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anotherLinkIsInheritedOnlyIfItHasTheSameBytes(boolean named) throws IOException {
    Files.writeString(Files.createDirectory(home.resolve("store")).resolve("kernel"), "kernel");
    Path other = Files.writeString(home.resolve("other"), "KERNEL");
    Files.delete(vm.resolve("vmlinux"));
    Files.createLink(vm.resolve("vmlinux"), other);
    pauseFull();
    var call = named ? paused().addFiles(file("vmlinux").setShared(true)) : paused();
    assertThatThrownBy(() -> save(call)).hasMessageContaining("other hard links");

    Files.writeString(other, "kernel");
    SaveEntry save = save(call);
    assertThat(names(save)).containsExactlyInAnyOrder("memory", "state", "disk", "vmlinux");
    assertThat(stored(save, "vmlinux")).isEqualTo("kernel");
  }

  @Test
  void writableCopyOfASharedFileIsSavedEvenIfItsTimeIsUnchanged() throws IOException {
    DirectoryRecord record = Iterables.getOnlyElement(records.all());
    Placed copy = record.getPlacedOrThrow("vmlinux").toBuilder().setWritable(true).build();
    records.put(record.toBuilder().putPlaced("vmlinux", copy).build());
    FileTime prepared = Files.getLastModifiedTime(vm.resolve("vmlinux"));
    Files.setLastModifiedTime(Files.writeString(vm.resolve("vmlinux"), "KERNEL"), prepared);
    pauseFull();
    assertThat(stored(save(paused()), "vmlinux")).isEqualTo("KERNEL");
  }

  @Test
  void privateFileThatWasPreparedReadOnlyIsInherited() throws IOException {
    DirectoryRecord.Builder record = Iterables.getOnlyElement(records.all()).toBuilder();
    record.getPreparedBuilder().getVariantBuilder().getFilesBuilder(0).setShared(false);
    records.put(record.build());
    pauseFull();
    assertThat(names(save(paused()))).contains("vmlinux");
  }

  @Test
  void preparedDiskIsStillSavedAfterItsOwnerHasLinkedIt() throws IOException {
    FileModes.setPermissions(vm, "rwxr-xr-x");
    Files.createLink(home.resolve("other"), vm.resolve("disk"));
    write("disk", "later");
    assertThat(stored(save(stopped()), "disk")).isEqualTo("later");
  }

  @Test
  void settingsThatThePreparedSetListsAreSavedOnce() throws IOException {
    DirectoryRecord.Builder record = Iterables.getOnlyElement(records.all()).toBuilder();
    record
        .getPreparedBuilder()
        .getVariantBuilder()
        .addFilesBuilder()
        .setName(VmSettingsFile.NAME)
        .setShared(true);
    records.put(record.build());
    write(VmSettingsFile.NAME, "settings");
    pauseFull();
    assertThat(names(save(paused()))).containsOnlyOnce(VmSettingsFile.NAME);
  }

  @Test
  void preparedMemoryIsTheBaseOfOnlyTheFirstDiff() throws IOException {
    pauseFull();
    SaveEntry full = save(paused());
    resume(full);
    endAndLoseMemory(full);
    pauseInto("diff", 'y', 1);
    SaveEntry first = save(paused("diff", true));
    assertThat(stored(first, "memory")).isEqualTo(pages("xyxxxxxx"));

    endAndLoseMemory(first);
    pauseInto("next", 'z', 2);
    assertThatThrownBy(() -> save(paused("next", true))).isInstanceOf(DiffUnusableException.class);
  }

  /** Makes a save durable, with its memory in neither the cache nor the store. */
  private void endAndLoseMemory(SaveEntry save) throws IOException {
    String checksum = Manifests.checksum(ByteString.copyFromUtf8(stored(save, "memory")));
    KnownSet.Builder set = save.getContent().toBuilder();
    set.addMembersBuilder().setId("lost").setChecksum(checksum).setSizeBytes(PAGES * PAGE);
    set.getVariantBuilder().getFilesBuilder(0).setAssetId("lost").setChecksum(checksum);
    JournalFixture.change(
        journal, save, entry -> entry.setDurable(Asset.getDefaultInstance()).setContent(set));
  }
}
