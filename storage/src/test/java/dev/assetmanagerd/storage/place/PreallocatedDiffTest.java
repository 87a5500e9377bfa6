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
      for (int[] pages : new int[][] {{PAGES, 129}, {PAGES, PAGES}, {129, 129}, {129, PAGES}}) {
        long allocated = pages[0];
        int end = pages[1];
        Path vm = Files.createDirectory(disk.directory().resolve(allocated + "-" + end));
        assertThat(Preallocation.tryAllocate(vm.resolve("allocated"), allocated * PAGE)).isTrue();
        List<Data> written = writeEveryFourthPage(vm.resolve("allocated"), end);
        assertThat(writeEveryFourthPage(vm.resolve("sparse"), end)).isEqualTo(written);

        try (VmFiles files = new Placement(List.of(disk.directory()), Clock.systemUTC()).open(vm)) {
          assertThat(pagesOf(files.file("sparse"))).isEqualTo(written);
          if (!options.equals("defaults")) {
            assertThat(files.file("sparse").mayHaveAddedZeros())
                .isEqualTo(!options.equals("dioread_nolock"));
          }
          try {
            assertThat(pagesOf(files.file("allocated"))).isEqualTo(written);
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

  /** The first of them is a page that the guest has zeroed. */
  private static List<Data> writeEveryFourthPage(Path file, int end) throws IOException {
    List<Data> written = new ArrayList<>();
    byte[] bytes = new byte[PAGE];
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.setLength(PAGES * PAGE);
      for (long page = 0; page < end; page += 4) {
        out.seek(page * PAGE);
        out.write(bytes);
        written.add(new Data(page * PAGE, (page + 1) * PAGE));
        Arrays.fill(bytes, (byte) 1);
      }
    }
    return written;
  }
}
