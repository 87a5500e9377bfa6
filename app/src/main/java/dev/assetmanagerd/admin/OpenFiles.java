package dev.assetmanagerd.admin;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The files and directories that this host's processes had open at one moment. It compares inodes,
 * because a jailed VMM has other paths.
 */
final class OpenFiles {
  private final SetMultimap<Object, Long> processes = HashMultimap.create();
  private boolean complete = true;

  private OpenFiles() {}

  static OpenFiles scan() throws IOException {
    OpenFiles open = new OpenFiles();
    for (Path process : list(Path.of("/proc"), "[0-9]*")) {
      long pid = Long.parseLong(process.getFileName().toString());
      List<Path> links = new ArrayList<>(List.of(process.resolve("cwd"), process.resolve("root")));
      try {
        links.addAll(list(process.resolve("fd"), "*"));
      } catch (IOException e) {
        open.complete &= Files.notExists(process);
      }
      links.forEach(link -> open.add(link, pid));
    }
    // With hidepid, /proc omits the processes of other users.
    open.complete &= Files.exists(Path.of("/proc/1"));
    return open;
  }

  private void add(Path link, long pid) {
    try {
      processes.put(Files.readAttributes(link, BasicFileAttributes.class).fileKey(), pid);
    } catch (NoSuchFileException closed) {
      // The file was closed, or the process has ended.
    } catch (IOException e) {
      complete &= Files.notExists(link, LinkOption.NOFOLLOW_LINKS);
    }
  }

  /** Returns the processes that use a directory or a file in it; empty if that is unknown. */
  Optional<SortedSet<Long>> usersOf(Path directory) {
    SortedSet<Long> users = new TreeSet<>();
    boolean known = complete;
    try {
      users.addAll(
          processes.get(Files.readAttributes(directory, BasicFileAttributes.class).fileKey()));
      for (Path file : list(directory, "*")) {
        Map<String, Object> inode =
            Files.readAttributes(
                file, "unix:fileKey,nlink,isRegularFile", LinkOption.NOFOLLOW_LINKS);
        // The user of a shared file may be the VMM of any other directory.
        if (Boolean.TRUE.equals(inode.get("isRegularFile"))
            && Integer.valueOf(1).equals(inode.get("nlink"))) {
          users.addAll(processes.get(inode.get("fileKey")));
        }
      }
    } catch (IOException e) {
      known = false;
    }
    return known || !users.isEmpty() ? Optional.of(users) : Optional.empty();
  }

  private static List<Path> list(Path directory, String glob) throws IOException {
    List<Path> all = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
      entries.forEach(all::add);
    } catch (DirectoryIteratorException e) {
      throw new IOException(e);
    }
    return all;
  }
}
