package dev.assetmanagerd.host.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.host.prepare.PreparedDirectories.Inventory;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PreparedDirectoriesTest {
  @TempDir Path root;

  /** Its clock stands still, so jobs run only when they are told to. */
  private final Scheduler scheduler = new Scheduler(Clock.systemUTC(), () -> 0);

  @AutoClose private @Nullable JobThread thread;

  private PreparedDirectories start() {
    if (thread != null) {
      scheduler.awaitIdle();
      thread.close();
    }
    thread = scheduler.thread("prepared");
    var directories =
        new PreparedDirectories(
            root.resolve("list"),
            Optional.of(root.resolve("former")),
            List.of(root.resolve("jails")),
            thread);
    scheduler.awaitIdle();
    return directories;
  }

  private Optional<List<String>> check(PreparedDirectories directories) {
    scheduler.runNow("missing-directories");
    scheduler.runNow("prepared-directories");
    return directories.inventory().map(Inventory::assetIds);
  }

  private Inventory inventory(PreparedDirectories directories) {
    var _ = check(directories);
    return directories.inventory().orElseThrow();
  }

  @Test
  void restartBeforeTheNextCheckKnowsTheLatestAssetOfEachFile() throws IOException {
    Path vm = Files.createDirectory(root.resolve("my vm"));
    PreparedDirectories directories = start();
    directories.add(vm, Map.of("vmlinux", "linux", "rootfs.ext4", "old"));
    scheduler.awaitIdle();
    Files.writeString(root.resolve("list"), "torn\troot", StandardOpenOption.APPEND);
    directories.add(vm, Map.of("rootfs.ext4", "new", "", "set"));

    assertThat(check(start())).contains(List.of("linux", "new", "set"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"never", "while it is away", "when it is back"})
  void directoryKeepsNothingWhileItIsAwayAndCountsAgainWhenItIsBack(String restart)
      throws IOException {
    Path vm = Files.createDirectory(root.resolve("vm"));
    PreparedDirectories directories = start();
    directories.add(vm, Map.of("rootfs.ext4", "image"));
    assertThat(check(directories)).contains(List.of("image"));

    Path away = Files.move(vm, root.resolve("away"));
    assertThat(check(directories)).contains(List.of());
    if (restart.equals("while it is away")) {
      directories = start();
      assertThat(check(directories)).contains(List.of());
    }
    Files.move(away, vm);
    if (restart.equals("when it is back")) {
      directories = start();
    }

    assertThat(check(directories)).contains(List.of("image"));
  }

  @Test
  void prepareAtAMissingPathKeepsOnlyTheEarlierAssetsWhoseFilesAreThere() throws IOException {
    Path vm = root.resolve("vm");
    PreparedDirectories directories = start();
    directories.add(vm, Map.of("vmlinux", "linux", "disk", "earlier"));
    assertThat(check(directories)).contains(List.of());

    Files.createFile(Files.createDirectory(vm).resolve("vmlinux"));
    directories.add(vm, Map.of("rootfs.ext4", "image"));

    assertThat(check(directories)).contains(List.of("image", "linux"));
    assertThat(check(start())).contains(List.of("image", "linux"));
  }

  @Test
  void directoryThatHasBeenMissingLongestMakesRoomAlsoAfterARestart() throws IOException {
    Path running = Files.createDirectory(root.resolve("running"));
    StringBuilder list = new StringBuilder("old\tdisk\t" + running + "\n");
    for (int i = 0; i < PreparedDirectories.MISSING_MAX; i++) {
      list.append("image%1$d\tdisk\t%2$s/%1$d\n\tmissing\t%2$s/%1$d\n".formatted(i, root));
    }
    Files.writeString(root.resolve("list"), list);
    PreparedDirectories directories = start();
    Files.delete(running);
    assertThat(check(directories)).contains(List.of());

    for (String name : List.of("running", "0", "1")) {
      Files.createDirectory(root.resolve(name));
    }

    assertThat(check(directories)).contains(List.of("image1", "old"));
  }

  @Test
  void listStaysShortIfAPathIsUsedAgainAndAgain() throws IOException {
    PreparedDirectories directories = start();
    for (int i = 0; i < 10; i++) {
      directories.forget(root);
      directories.add(root, Map.of("disk" + i, "image" + i));
    }

    assertThat(check(directories)).contains(List.of("image9"));
    assertThat(root.resolve("list")).content().doesNotContain("disk8");
  }

  @Test
  void listThatIsDeletedIsWrittenAgain() throws IOException {
    PreparedDirectories directories = start();
    directories.add(root, Map.of("rootfs.ext4", "image"));
    assertThat(check(directories)).contains(List.of("image"));

    Files.delete(root.resolve("list"));
    assertThat(check(directories)).contains(List.of("image"));

    assertThat(check(start())).contains(List.of("image"));
  }

  @Test
  void listThatCannotBeReadEndsNothingAndStillGetsNewDirectories() throws IOException {
    Path inTheWay = Files.createDirectory(root.resolve("list"));
    PreparedDirectories directories = start();
    directories.add(root, Map.of("rootfs.ext4", "image"));
    assertThat(check(directories)).contains(List.of("image"));
    assertThat(inventory(directories).ended()).isEmpty();

    Files.delete(inTheWay);
    Inventory saved = inventory(directories);
    assertThat(inventory(start())).isEqualTo(saved);
  }

  @Test
  void listKeepsItsIdOnlyIfNoByteIsWrong() throws IOException {
    Path file = root.resolve("list");
    PreparedDirectories directories = start();
    directories.add(root, Map.of("rootfs.ext4", "image"));
    directories.add(root, Map.of("vmlinux", "linux"));
    String id = inventory(directories).listId();
    byte[] intact = Files.readAllBytes(file);
    assertThat(inventory(start()).listId()).isEqualTo(id).isNotEmpty();

    Path copy = root.resolve("copy");
    for (int i = 0; i < intact.length; i++) {
      byte[] damaged = intact.clone();
      damaged[i] ^= 1;
      assertThat(DirectoryJournal.read(Files.write(copy, damaged)).listId())
          .as("byte %d", i)
          .isEmpty();
    }
    Files.write(file, Arrays.copyOf(intact, intact.length - 5));
    Inventory truncated = inventory(start());
    assertThat(truncated.listId()).isNotIn(id, "");
    assertThat(truncated.assetIds()).containsExactly("image", "linux");
    Files.delete(file);
    assertThat(inventory(start()).listId()).isNotIn(id, truncated.listId(), "");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void outdatedListEndsNothingUnderItsId(boolean rootComesLate) throws IOException {
    Path jails = root.resolve("jails");
    PreparedDirectories directories = start();
    directories.add(Files.createDirectories(jails.resolve("first")), Map.of("disk", "image"));
    String id = inventory(directories).listId();
    byte[] backup = Files.readAllBytes(root.resolve("list"));
    directories.add(Files.createDirectory(jails.resolve("second")), Map.of("disk", "image"));
    directories = start();
    assertThat(inventory(directories).listId()).isEqualTo(id);

    Files.write(root.resolve("list"), backup);
    Path away = rootComesLate ? Files.move(jails, root.resolve("away")) : jails;
    directories = start();
    Files.move(away, jails);
    Files.delete(jails.resolve("first"));

    String next = inventory(directories).listId();
    assertThat(next).isNotEqualTo(id);
    assertThat(inventory(start()).listId()).isEqualTo(next);
  }

  @Test
  void listOfTheLastReleaseIsMovedAndKeepsItsRowsInTheCluster() throws IOException {
    Path former =
        Files.writeString(
            root.resolve("former"), "image\tdisk\t%1$s\n\nold\tdisk\t%1$s/gone\n".formatted(root));
    Inventory expected = new Inventory("", List.of("image"), Set.of("old"));

    assertThat(inventory(start())).isEqualTo(expected);
    assertThat(former).doesNotExist();
    assertThat(inventory(start())).isEqualTo(expected);
  }

  @Test
  void listThatTheLastReleaseBeganAfterADowngradeIsAdded() throws IOException {
    start().add(Files.createDirectory(root.resolve("vm")), Map.of("disk", "before"));
    Path former = Files.writeString(root.resolve("former"), "between\tdisk\t" + root + "\n");

    assertThat(check(start())).contains(List.of("before", "between"));
    assertThat(former).doesNotExist();

    Files.createSymbolicLink(former, root.resolve("list"));
    assertThat(check(start())).contains(List.of("before", "between"));
    assertThat(former).as("a second name of the list itself").exists();
  }

  @ParameterizedTest
  @ValueSource(strings = {"jails", "jails/pool"})
  void directoryIsUnknownWhileItsFileSystemIsNotMounted(String mountPoint) throws IOException {
    Path vm = root.resolve("jails/pool/vm");
    Path point = Files.createDirectories(root.resolve(mountPoint));
    PreparedDirectories directories = start();
    try (var _ = ScratchFileSystem.tmpfsAt(point, "size=1m")) {
      directories.add(Files.createDirectories(vm), Map.of("rootfs.ext4", "image"));
      assertThat(check(directories)).contains(List.of("image"));
    }
    assertThat(inventory(directories).ended()).isEmpty();
    directories = start();
    assertThat(inventory(directories).ended()).isEmpty();

    try (var _ = ScratchFileSystem.tmpfsAt(point, "size=1m")) {
      assertThat(inventory(directories).ended()).containsExactly("image");
    }
  }

  @Test
  void directoryOfTheLastReleaseIsUnknownUntilItsFileSystemIsMounted() throws IOException {
    Path other = Files.createDirectories(root.resolve("jails/other"));
    Path point = Files.createDirectories(root.resolve("jails/pool"));
    Path vm = point.resolve("vm");
    Files.writeString(
        root.resolve("list"), "image\tdisk\t%s\nkept\tdisk\t%s\n".formatted(vm, other));
    assertThat(inventory(start()).ended()).isEmpty();
    PreparedDirectories directories = start();
    assertThat(inventory(directories).ended()).isEmpty();

    try (var _ = ScratchFileSystem.tmpfsAt(point, "size=1m")) {
      Files.createDirectory(vm);
      assertThat(check(directories)).contains(List.of("image", "kept"));
      Files.delete(vm);
      assertThat(inventory(directories).ended()).containsExactly("image");
    }
  }

  @Test
  void laterMountEndsNeitherADirectoryThatItHidesNorOneThatHasMovedToIt() throws IOException {
    Path jails = root.resolve("jails");
    PreparedDirectories directories = start();
    directories.add(Files.createDirectories(jails.resolve("hidden")), Map.of("disk", "hidden"));
    directories.add(Files.createDirectories(jails.resolve("moved")), Map.of("disk", "moved"));
    assertThat(check(directories)).contains(List.of("hidden", "moved"));
    Files.delete(jails.resolve("moved"));

    try (var _ = ScratchFileSystem.tmpfsAt(jails, "size=1m")) {
      Files.createDirectory(jails.resolve("moved"));
      assertThat(check(directories)).contains(List.of("moved"));
      assertThat(inventory(directories).ended()).isEmpty();
    }
    assertThat(check(directories)).contains(List.of("hidden"));
    assertThat(inventory(directories).ended()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"jails, 0", "jails/vm, 1"})
  void removedMountPointEndsADirectoryOnlyBelowARoot(String mountPoint, int ended)
      throws IOException {
    Path point = Files.createDirectories(root.resolve(mountPoint));
    PreparedDirectories directories = start();
    try (var _ = ScratchFileSystem.tmpfsAt(point, "size=1m")) {
      directories.add(
          Files.createDirectories(root.resolve("jails/vm/root")), Map.of("disk", "image"));
      assertThat(check(directories)).contains(List.of("image"));
    }
    Files.delete(point);

    assertThat(inventory(directories).ended()).hasSize(ended);
  }
}
