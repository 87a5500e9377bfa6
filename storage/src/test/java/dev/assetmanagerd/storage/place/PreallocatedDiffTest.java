package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.s3server.ScratchFileSystem;
import dev.assetmanagerd.storage.file.Preallocation;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class PreallocatedDiffTest {
  private static final int PAGE = 4096;
  private static final int PAGES = 257;

  @TempDir Path temp;

  @ParameterizedTest
  @ValueSource(
      strings = {"defaults", "dioread_nolock", "nodelalloc", "data=journal", "dioread_lock"})
  void diffHasExactlyTheWrittenPagesOrIsRejected(String options) throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.ext4(temp, options)) {
      for (int[] pages :
          new int[][] {
            {0, PAGES, 129}, {0, PAGES, PAGES}, {0, 129, 129}, {0, 129, PAGES}, {64, 129, 129}
          }) {
        int start = pages[0];
        long allocated = pages[1];
        int end = pages[2];
        Path vm =
            Files.createDirectory(disk.directory().resolve(start + "-" + allocated + "-" + end));
        Path file = vm.resolve("allocated");
        assertThat(Preallocation.tryAllocate(file, allocated * PAGE)).isTrue();
        if (start > 0) {
          assertThat(Preallocation.tryPunchHole(file, 0, (long) start * PAGE)).isTrue();
        }
        List<Data> written = writeEveryFourthPage(file, start, end, 0);
        assertThat(writeEveryFourthPage(vm.resolve("sparse"), start, end, 1)).isEqualTo(written);

        try (VmFiles files =
            new FilePlacer(List.of(disk.directory()), Clock.systemUTC()).open(vm)) {
          assertThat(pagesOf(files.file("sparse"))).isEqualTo(written);
          try {
            if (!pagesOf(files.file("allocated")).equals(written)) {
              // Mounts that can be a default only warn of a preallocation that has left no trace.
              assertThat(options).isIn("defaults", "dioread_lock");
              assertThat(start).isPositive();
              assertThat(files.file("allocated").mayHaveAddedZeros()).isTrue();
            }
          } catch (PlacementException e) {
            assertThat(e).hasMessageContaining("preallocated");
            assertThat(options).isNotEqualTo("dioread_nolock");
          }
        }
      }
    }
  }

  private static List<Data> pagesOf(VmFile diff) throws IOException {
    diff.findExactHoles();
    return diff.data();
  }

  /** Also writes the last three gaps, where ext4 would leave a trace of a preallocation. */
  private static List<Data> writeEveryFourthPage(Path file, int start, int end, int firstFill)
      throws IOException {
    List<Data> written = new ArrayList<>();
    byte[] bytes = new byte[13 * PAGE];
    Arrays.fill(bytes, (byte) firstFill);
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.setLength(PAGES * PAGE);
      for (long page = start; page + 13 <= end; page += 4) {
        int count = page + 13 == end ? 13 : 1;
        out.seek(page * PAGE);
        out.write(bytes, 0, count * PAGE);
        written.add(new Data(page * PAGE, (page + count) * PAGE));
        Arrays.fill(bytes, (byte) 1);
      }
    }
    return written;
  }
}
