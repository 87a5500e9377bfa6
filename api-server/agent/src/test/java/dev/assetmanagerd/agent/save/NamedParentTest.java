package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.save.journal.JournalFixture;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Each test begins in a new directory, in which the caller has resumed the snapshot "s1" itself.
 */
class NamedParentTest extends SaveFixture {
  private Publication parent;
  private Path parentMemory;

  @BeforeEach
  void publishAndMoveOn() throws IOException {
    pauseFull();
    parent = publish(request());
    parentMemory = vm.resolve("saved");
    vm = Files.createDirectory(vm.resolveSibling("next"));
  }

  @Test
  void firstDiffNeedsThePagesOfARejectedOne() throws IOException {
    pause(1);
    assertThatThrownBy(() -> publish(diff())).hasMessageContaining("needs a parent");
    pause(2);
    assertThatThrownBy(() -> publish(diff().setParent("s1"))).hasMessageContaining("lacks pages");
    pauseInto("saved", 'y', 1, 2);
    assertThat(stored(publish(diff().setParent("s1")), "memory")).isEqualTo(pages("xyyxxxxx"));
  }

  @ParameterizedTest
  @CsvSource({"s1, true", "s2, false"})
  void diffFromAnEmptiedDirectoryIsDoubtfulUnlessItNamesTheLastSnapshot(
      String named, boolean doubtful) throws IOException {
    pause(1);
    publish(diff().setParent("s1"));
    for (String name : List.of("saved", "state", "disk")) {
      Files.move(vm.resolve(name), home.resolve(name));
    }
    pause(2);
    assertThat(doubts(diff().setParent(named)).contains("memory")).isEqualTo(doubtful);
  }

  @Test
  void preparedVmCannotNameAnotherParent() throws IOException {
    prepare(FIRECRACKER);
    pauseFull();
    assertThatThrownBy(() -> publish(request().setParent("s1")))
        .hasMessageContaining("does not come from");
  }

  @Test
  void linkToTheParentsMemoryIsOutdatedBesideANewState() throws IOException {
    String checksum = "a".repeat(64);
    // Only a file that has an asset can be inherited through a link.
    JournalFixture.change(
        journal,
        parent,
        entry ->
            entry
                .getContentBuilder()
                .addMembers(Asset.newBuilder().setId("member").setChecksum(checksum))
                .getVariantBuilder()
                .getFilesBuilder(0)
                .setAssetId("member")
                .setChecksum(checksum));
    Files.createLink(vm.resolve("saved"), parentMemory);
    write("disk", "later");
    write("state", "later");
    assertThatThrownBy(() -> publish(request().setParent("s1").setMonitor(FIRECRACKER)))
        .hasMessageContaining("\"memory\" is still the file that the VM was resumed from");
  }
}
