package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A request to replace a disk notices that a guest has changed it without changing its time. */
class MappedWritesTest {
  @TempDir private Path temp;

  @ParameterizedTest
  @ValueSource(strings = {"tmpfs", "ext4", "xfs"})
  @Tag("root")
  void writeAfterAReadThroughAMappingIsNoticed(String type) throws Exception {
    Path blob = largeBlob();
    try (ScratchFileSystem disk =
        switch (type) {
          case "tmpfs" -> ScratchFileSystem.tmpfs(temp, "size=64m");
          case "ext4" -> ScratchFileSystem.ext4(temp);
          default -> ScratchFileSystem.xfs(temp);
        }) {
      Path file = place(disk.directory(), blob).path();
      assertThat(place(disk.directory(), blob).method()).isEqualTo(PlacementMethod.UNCHANGED);
      try (Arena arena = Arena.ofConfined()) { // a file system with a mapping cannot be unmounted
        ByteBuffer page = map(file, arena);
        page.put(0, (byte) (page.get(0) + 1));
      }

      assertThat(place(disk.directory(), blob).method()).isEqualTo(PlacementMethod.COPIED);
      assertThat(Files.mismatch(file, blob)).isEqualTo(-1);
    }
  }

  @Test
  void writeToAPageThatIsDirtyAlreadyIsNoticed() throws Exception {
    Path blob = temp.resolve("blob");
    try (RandomAccessFile sparse = new RandomAccessFile(blob.toFile(), "rw")) {
      sparse.write(1);
      sparse.setLength(256 << 20);
    }
    Path jails = temp.resolve("jails");
    ByteBuffer page = map(place(jails, blob).path(), Arena.ofAuto());
    page.put(0, (byte) 1);
    assertThat(place(jails, blob).method()).isEqualTo(PlacementMethod.UNCHANGED);

    page.put(0, (byte) 2);

    assertThat(place(jails, blob).method()).isNotEqualTo(PlacementMethod.UNCHANGED);
  }

  @Test
  void writeWhoseTimeWasLostInAPowerCutIsNoticed() throws Exception {
    Path blob = largeBlob();
    Path jails = temp.resolve("jails");
    Path file = place(jails, blob).path();
    FileTime time = Files.getLastModifiedTime(file);
    Files.setLastModifiedTime(Files.write(file, new byte[1], StandardOpenOption.WRITE), time);
    String attribute = "user:assetmanagerd.content";
    String boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    String stamp = new String((byte[]) Files.getAttribute(file, attribute), UTF_8);
    Files.setAttribute(file, attribute, stamp.replace(boot, "earlier-boot").getBytes(UTF_8));

    assertThat(place(jails, blob).method()).isNotEqualTo(PlacementMethod.UNCHANGED);
  }

  private Path largeBlob() throws IOException {
    byte[] content = new byte[(int) ReadyCopies.LARGE_BYTES];
    Arrays.fill(content, (byte) 1);
    return Files.write(temp.resolve("blob"), content);
  }

  private static ByteBuffer map(Path file, Arena arena) throws IOException {
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      return channel.map(FileChannel.MapMode.READ_WRITE, 0, 4096, arena).asByteBuffer();
    }
  }

  private static PlacedFile place(Path jails, Path blob) throws IOException {
    PlacementItem item =
        new PlacementItem(new PlacementSource.OfFile(blob, "digest"), "disk", PlacementMode.COPY)
            .repeatable("", /* replace= */ true);
    return new FilePlacer(List.of(jails), Clock.systemUTC())
        .place(jails.resolve("vm"), List.of(item))
        .getFirst();
  }
}
