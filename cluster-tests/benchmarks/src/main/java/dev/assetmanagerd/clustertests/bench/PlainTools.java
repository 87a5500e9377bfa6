package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.testsupport.RealServer;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Saves and restores a paused VM's files with plain tools, as a baseline. Keeps one stored copy.
 */
final class PlainTools implements AutoCloseable {
  private static final String FILES = "memory.new disk state";

  private final Path work;
  private final URI store;
  private final String object;

  /**
   * @param work a new directory on the VM's file system
   */
  PlainTools(Path work, URI store) throws IOException {
    this.work = Files.createDirectories(work);
    this.store = store;
    this.object = RealServer.MINIO.shared().newBucket() + "/vm";
  }

  /**
   * Gives each measurement the same start: an idle disk, and the VM's files in the page cache, as
   * they are after a pause. Some kernels evict unused pages within seconds.
   */
  void settle(Path vm) throws IOException {
    // In a VM, pages that were freed a moment ago are far quicker to fill than others.
    shell("sync -f .; sleep 3");
    // The second pass is quick, and keeps the pages that the first one read early.
    for (String file : List.of("memory.new", "disk", "memory.new", "disk")) {
      SparseReader.copy(vm.resolve(file), 0, Long.MAX_VALUE, ByteSink.NONE);
    }
  }

  /** The shortest pause after which the files survive a power cut. */
  SaveResumeCost copy(Path vm) throws IOException {
    SaveResumeCost cost =
        measure(
            "env -C '%s' cp --sparse=always %s \"$PWD\"; sync %s".formatted(vm, FILES, FILES),
            "true");
    shell("rm " + FILES);
    return cost;
  }

  /** The quickest way into the store. It makes no copy, so compare the pause with {@link #copy}. */
  SaveResumeCost save(Path vm) throws IOException {
    SaveResumeCost cost =
        measure(
            "tar -b 128 -cS -C '%s' %s | zstd -1 -T0 -q -o archive".formatted(vm, FILES),
            S3Tool.CURL.upload(store, work.resolve("archive"), object));
    shell("rm archive");
    return cost;
  }

  /** Restores what {@link #save} has stored, and verifies it. */
  SaveResumeCost resume(SyntheticVm vm) throws IOException {
    SaveResumeCost cost =
        measure(
            S3Tool.CURL.download(store, object, Path.of("-"))
                + " | zstd -d | tar -b 128 -Bx; sync "
                + FILES,
            "true");
    vm.memory().verify(work.resolve("memory.new"));
    vm.disk().verify(work.resolve("disk"));
    shell("rm " + FILES);
    return cost;
  }

  /** Uploads one file's data without its holes. Making that archive is not measured. */
  SaveResumeCost upload(S3Tool tool, Path file) throws IOException {
    shell("tar -b 128 -cSf archive -C '%s' '%s'".formatted(file.getParent(), file.getFileName()));
    return measure("true", tool.upload(store, work.resolve("archive"), object));
  }

  /** Downloads what {@link #upload} has stored, and verifies it. */
  SaveResumeCost download(S3Tool tool) throws IOException {
    SaveResumeCost cost =
        measure(tool.download(store, object, work.resolve("copy")) + "; sync copy", "true");
    shell("cmp archive copy");
    return cost;
  }

  private SaveResumeCost measure(String whileGuestWaits, String afterwards) throws IOException {
    SaveResumeCost.Counters before = SaveResumeCost.Counters.of(ProcessHandle.current().pid());
    Stopwatch time = Stopwatch.createStarted();
    shell(whileGuestWaits);
    Duration waiting = time.elapsed();
    shell(afterwards);
    return before.costSince(waiting, time.elapsed(), Double.parseDouble(shell("du -sm | cut -f1")));
  }

  @CanIgnoreReturnValue
  private String shell(String script) {
    return Shell.run(
        List.of("env", "-C", work.toString(), "bash", "-eo", "pipefail", "-c", script));
  }

  @Override
  public void close() throws IOException {
    shell(S3Tool.delete(store, object));
    DurableFiles.deleteRecursively(work);
  }
}
