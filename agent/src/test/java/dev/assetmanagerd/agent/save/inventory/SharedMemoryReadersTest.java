package dev.assetmanagerd.agent.save.inventory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.place.DirectoryUser;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.storage.place.PrivateBlobSharing;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Only the users of existing VM directories may read the memory that those share. */
class SharedMemoryReadersTest {
  @TempDir Path home;
  private Path blob;
  private SharedMemoryReaders readers;
  private DirectoryRecord first;

  @BeforeEach
  void prepareOneVm() throws IOException {
    assumeTrue(Files.getFileStore(home).type().matches("ext4|xfs|btrfs"), "needs ACLs");
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root, to give files away");
    blob = Files.writeString(home.resolve("blob"), "memory");
    Files.setPosixFilePermissions(blob, PosixFilePermissions.fromString("r--------"));
    readers = new SharedMemoryReaders(home.resolve("grants"));
    first = prepare(1001, () -> {});
  }

  @Test
  void refusedPrepareGrantsNothing() {
    Runnable refuse =
        () -> {
          throw new IllegalStateException("refused");
        };

    assertThatThrownBy(() -> prepare(1002, refuse)).hasMessage("refused");

    assertThat(usersOf(blob)).containsExactly(1001);
  }

  @Test
  void nextAgentRevokesWhatACrashedPrepareHasGranted() throws IOException {
    var _ = readers.announce(blob, 1002);
    var unusedRecord = prepare(1002, () -> {});
    assertThat(usersOf(blob)).containsExactly(1001, 1002);

    readers = new SharedMemoryReaders(home.resolve("grants"));
    sweep();

    assertThat(usersOf(blob)).containsExactly(1001);
    assertThat(home.resolve("grants")).isEmptyDirectory();
  }

  @Test
  void userIsRevokedEvenIfOnlyARenamedLinkIsLeft() throws IOException {
    DirectoryRecord second = prepare(1002, () -> {});
    Path renamed =
        Files.move(Path.of(first.getPath(), "memory"), Path.of(first.getPath(), "renamed"));
    Files.delete(Path.of(second.getPath(), "memory"));
    Files.delete(blob);

    readers.ended(second);
    sweep();

    assertThat(usersOf(renamed)).containsExactly(1001);
  }

  private void sweep() {
    for (int round = 0; round < 4; round++) {
      readers.revoke(List.of(first));
    }
  }

  private DirectoryRecord prepare(int uid, Runnable confirm) throws IOException {
    Path vm = home.resolve("jails/" + uid);
    var _ =
        new FilePlacer(List.of(home.resolve("jails")), Clock.systemUTC())
            .place(
                vm,
                List.of(
                    new PlacementItem(
                        new PlacementSource.OfFile(blob, "blob"),
                        "memory",
                        PlacementMode.LINK,
                        true,
                        0,
                        "")),
                FileOwnerAndMode.of(Optional.of(new FileOwner(uid, 100)), 0600),
                DirectoryUser.UNCHECKED,
                () -> true,
                staged -> confirm.run());
    return DirectoryRecord.newBuilder()
        .setPath(vm.toString())
        .setUid(uid)
        .putPlaced(
            "memory",
            DirectoryRecord.Placed.newBuilder()
                .setIdentity(PrivateBlobSharing.identity(blob))
                .setSecretBlob(blob.toString())
                .build())
        .build();
  }

  /** The users whom the file's ACL lets read it. */
  private static List<Integer> usersOf(Path file) {
    byte[] bytes = new byte[1024];
    long length;
    try {
      length = LibC.GETXATTR.call(file, "system.posix_acl_access", bytes, bytes.length);
    } catch (LibC.Failure _) {
      length = 0;
    }
    ByteBuffer acl = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    List<Integer> users = new ArrayList<>();
    for (int at = 4; at < length; at += 8) {
      if (acl.getShort(at) == 2 && acl.getShort(at + 2) != 0) {
        users.add(acl.getInt(at + 4));
      }
    }
    return users;
  }
}
