package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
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
class DiffHolesTest {
  private static final int PAGE = 4096;
  private static final int PAGES = 257;

  @TempDir Path temp;

  @ParameterizedTest
  @ValueSource(
      strings = {"defaults", "dioread_nolock", "nodelalloc", "data=journal", "dioread_lock"})
  void diffInANewFileHasExactlyTheWrittenPages(String options) throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.ext4(temp, options)) {
      Path vm = Files.createDirectory(disk.directory().resolve("vm"));
      List<Data> written = writeEveryFourthPage(vm.resolve("diff"), 0, PAGES, 0);

      try (VmFiles files = new FilePlacer(List.of(disk.directory()), Clock.systemUTC()).open(vm)) {
        assertThat(files.file("diff").hasExactHoles()).isTrue();
        assertThat(pagesOf(files.file("diff"))).isEqualTo(written);
      }
    }
  }

  private static List<Data> pagesOf(VmFile diff) throws IOException {
    diff.findExactHoles();
    return diff.data();
  }

  /** The first page has this byte, so that a written page of zeros can be told from a hole. */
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
