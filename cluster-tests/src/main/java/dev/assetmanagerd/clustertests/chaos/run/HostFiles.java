package dev.assetmanagerd.clustertests.chaos.run;

import com.google.common.collect.Sets;
import dev.assetmanagerd.clustertests.chaos.workload.Workload;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import dev.assetmanagerd.clustertests.observe.StoreAudit;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the files that nodes keep on their hosts, to find space that nobody owns. */
final class HostFiles {
  private static final String DELETED = " (deleted)";
  private static final String COPIES = ".assetmanagerd-copies-";
  private static final Pattern STAGED = Pattern.compile("(.*/)?\\.assetmanagerd-[^/]*\\.tmp/.*");
  private static final Pattern HIDDEN = Pattern.compile("(.*/)?\\..*");
  private static final Pattern READY = Pattern.compile("([0-9a-f]{64})\\.[0-9a-f-]+");
  private static final Pattern CACHED = Pattern.compile("[0-9a-f]{2}/([0-9a-f]{64})");

  private final Path run;
  private final Path jails;
  private final Set<String> checksums;
  private final Set<String> mayBeCached;

  /**
   * @param run has all files of the nodes
   * @param jails the root of the VMs' directories
   * @param checksums of all assets
   * @param justPurged checksums that a cache may still have. It keeps them for 15 s, and waiting
   *     for that would make every run longer
   */
  HostFiles(Path run, Path jails, Set<String> checksums, Set<String> justPurged)
      throws IOException {
    this.run = run.toRealPath();
    this.jails = jails;
    this.checksums = Set.copyOf(checksums);
    this.mayBeCached = Set.copyOf(Sets.union(checksums, justPurged));
  }

  /** Returns the SHA-256 of each file in a VM's directory. Those of sets have their own check. */
  static Map<Path, String> placed(Path jails) throws IOException {
    Map<Path, String> placed = new HashMap<>();
    for (String file : StoreAudit.files(jails)) {
      if (!HIDDEN.matcher(file).matches() && !Path.of(file).startsWith(Workload.SET_VMS)) {
        placed.put(jails.resolve(file), Sha256Sum.of(jails.resolve(file)));
      }
    }
    placed.values().removeIf(Sha256Sum.MISSING::equals);
    return placed;
  }

  /**
   * Describes what a process holds without an owner. All nodes share one root, so its ready copies
   * are those in the directory whose lock it has open.
   */
  List<String> unowned(long pid, Path cache) throws IOException {
    List<String> found = new ArrayList<>();
    try (DirectoryStream<Path> descriptors =
        Files.newDirectoryStream(Path.of("/proc", Long.toString(pid), "fd"))) {
      for (Path descriptor : descriptors) {
        try {
          Path file = Files.readSymbolicLink(descriptor);
          Path directory = file.resolveSibling("");
          if (file.startsWith(run) && file.toString().endsWith(DELETED)) {
            if (Files.size(descriptor) > 0) {
              found.add("has a deleted file open: " + file);
            }
          } else if (file.endsWith("lock") && directory.toString().contains(COPIES)) {
            addUnowned(directory, READY, checksums, "ready copy", found);
          }
        } catch (NoSuchFileException closed) {
          // It holds nothing any more.
        }
      }
    }
    addUnowned(cache, CACHED, mayBeCached, "cache file", found);
    return found;
  }

  private static void addUnowned(
      Path directory, Pattern finished, Set<String> owned, String what, List<String> found) {
    for (String file : StoreAudit.files(directory)) {
      Matcher name = finished.matcher(file);
      if (name.matches()) {
        if (!owned.contains(name.group(1))) {
          found.add("keeps a %s that no asset needs: %s".formatted(what, directory.resolve(file)));
        }
      } else if (!List.of("lock", "index", "damaged").contains(file)) {
        found.add("keeps an unfinished %s: %s".formatted(what, directory.resolve(file)));
      }
    }
  }

  /**
   * Describes the staging files in VMs' directories.
   *
   * @param since older ones may be those of a killed process, and go with the VM's directory
   */
  List<String> staged(Instant since) throws IOException {
    List<String> found = new ArrayList<>();
    for (String name : StoreAudit.files(jails)) {
      Path file = jails.resolve(name);
      // The directory's time, because a hard link has that of its blob.
      if (STAGED.matcher(name).matches()
          && Files.getLastModifiedTime(file.resolveSibling("")).toInstant().isAfter(since)) {
        found.add("a staging file is left: " + file);
      }
    }
    return found;
  }
}
