package dev.assetmanagerd.host.prepare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.host.prepare.PreparedDirectories.Inventory;
import dev.assetmanagerd.storage.bounded.TimeLimitedIoRunner;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PreparedDirectoriesTest {
  @TempDir Path root;

  /** Its clock stands still, so jobs run only when they are told to. */
  private final Scheduler scheduler = new Scheduler(Clock.systemUTC(), () -> 0);

  @AutoClose private @Nullable JobThread thread;

  /** Added to the time of the runner, which makes a running step one that hangs. */
  private final AtomicLong skippedNanos = new AtomicLong();

  @AutoClose
  private final TimeLimitedIoRunner io =
      new TimeLimitedIoRunner(
          "roots", 1, Duration.ofMinutes(1), () -> System.nanoTime() + skippedNanos.get());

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
            io,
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
  void listThatHasLostItsLocationsStillEndsADirectoryBesideAnother() throws IOException {
    Path kept = Files.createDirectory(root.resolve("kept"));
    String lines = "#list id\nkept\tdisk\t%s\nold\tdisk\t%s/gone\n".formatted(kept, root);
    Files.writeString(root.resolve("list"), lines);

    assertThat(inventory(start()).ended()).containsExactly("old");
  }

  @Test
  void lineThatIsCutOffKeepsNoParentOfItsDirectory() throws IOException {
    Files.writeString(root.resolve("list"), "image\tdisk\t" + root);

    assertThat(check(start())).contains(List.of());
  }

  @Test
  void outdatedListIsNoticedWithoutExtendedAttributes() throws IOException {
    try (var _ = ScratchFileSystem.ramfsAt(Files.createDirectory(root.resolve("jails")))) {
      outdatedListEndsNothingUnderItsId(false);
    }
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
  @ValueSource(strings = {"jails", "jails/pool"})
  void removedMountPointEndsNoDirectory(String mountPoint) throws IOException {
    Path point = Files.createDirectories(root.resolve(mountPoint));
    PreparedDirectories directories = start();
    try (var _ = ScratchFileSystem.tmpfsAt(point, "size=1m")) {
      directories.add(
          Files.createDirectories(root.resolve("jails/pool/vm")), Map.of("disk", "image"));
      assertThat(check(directories)).contains(List.of("image"));
    }
    Files.delete(point);

    assertThat(inventory(directories).ended()).isEmpty();
  }

  @Test
  void missingBindMountEndsNoDirectoryAndThatOfASandboxChangesNothing() throws IOException {
    Path jails = Files.createDirectory(root.resolve("jails"));
    Path data = Files.createDirectory(root.resolve("data"));
    PreparedDirectories directories = start();
    directories.add(Files.createDirectory(jails.resolve("plain")), Map.of("disk", "plain"));
    assertThat(check(directories)).contains(List.of("plain"));
    try (var _ = ScratchFileSystem.bind(data, jails)) {
      directories.add(Files.createDirectory(jails.resolve("bound")), Map.of("disk", "bound"));
      assertThat(check(directories)).contains(List.of("bound"));
    }
    assertThat(check(directories)).contains(List.of("plain"));
    assertThat(inventory(directories).ended()).isEmpty();

    try (var _ = ScratchFileSystem.bind(jails, jails)) {
      Files.delete(jails.resolve("plain"));
      assertThat(inventory(directories).ended()).containsExactly("plain");
    }
  }

  @Test
  void whileAMountHangsNewDirectoriesCountAndNoneEnds() throws Exception {
    Path first = Files.createDirectories(root.resolve("jails/first"));
    PreparedDirectories directories = start();
    directories.add(first, Map.of("disk", "first"));
    assertThat(check(directories)).contains(List.of("first"));
    var begun = new CompletableFuture<Boolean>();
    var answer = new CompletableFuture<Boolean>();
    FutureTask<Boolean> step =
        new FutureTask<>(() -> io.run("hang", () -> begun.complete(true) && answer.join()));
    Thread.startVirtualThread(step);
    begun.join();
    skippedNanos.set(Duration.ofHours(1).toNanos());

    Files.delete(first);
    directories.add(Files.createDirectory(root.resolve("jails/next")), Map.of("disk", "next"));
    assertThat(check(directories)).contains(List.of("first", "next"));
    directories = start();
    assertThat(check(directories)).contains(List.of("first", "next"));

    answer.complete(true);
    await().until(() -> io.running() == 0);
    assertThat(inventory(directories).ended()).containsExactly("first");
  }
}
