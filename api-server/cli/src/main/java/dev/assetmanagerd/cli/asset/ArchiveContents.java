package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.archive.Archive;
import dev.assetmanagerd.archive.Choices;
import dev.assetmanagerd.oci.ImageLayout;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Tells from the names of its files what there is to import in an archive. */
record ArchiveContents(Archive archive) {
  private static final Pattern DISK =
      Pattern.compile(
          "(?i)(.*/)?(?!\\._)[^/]*\\.(raw|img|ext4|qcow2?|vmdk|vhdx?|vdi)(\\.(gz|xz|zst|bz2))?");

  /** These are named like disks, but are not. */
  private static final Pattern BOOT_FILE =
      Pattern.compile("(.*/)?(boot/.*|initr(d|amfs)[^/]*)\\.img(\\.\\w+)?");

  private static final Pattern LAYOUT_FILE = Pattern.compile("(.*/|)(oci-layout|manifest\\.json)");
  private static final Pattern ROOT_FILE =
      Pattern.compile(
          "(|.*?/)(etc/(passwd|os-release)|(usr/)?(sbin/init|bin/sh|bin/busybox|lib/os-release))");

  /** If only a root file system has a file of this name, returns the directory of that root. */
  static Optional<String> rootOf(String name) {
    return directoryOf(ROOT_FILE, name);
  }

  private static Optional<String> directoryOf(Pattern file, String name) {
    Matcher parts = file.matcher(name);
    return parts.matches() ? Optional.of(parts.group(1)) : Optional.empty();
  }

  private Set<String> names() {
    return archive.files().keySet();
  }

  List<String> disks() {
    return names().stream()
        .filter(name -> DISK.matcher(name).matches() && !BOOT_FILE.matcher(name).matches())
        .toList();
  }

  /** Appliances have a manifest.json too, so an archive with a disk is not a container image. */
  Optional<ImageLayout> layout() {
    List<String> directories =
        names().stream()
            .flatMap(name -> directoryOf(LAYOUT_FILE, name).stream())
            .distinct()
            .sorted()
            .toList();
    if (directories.isEmpty() || !disks().isEmpty()) {
      return Optional.empty();
    }
    if (directories.size() > 1 && !directories.contains("")) {
      throw ImportedFile.refused(
          "the archive has images in several directories; unpack it, and run one of "
              + Choices.of("assetmanagerd asset import", directories));
    }
    return Optional.of(new ImageLayout(archive, directories.get(0)));
  }

  /** Returns the name of the only disk, or of the only file, which may be another archive. */
  String onlyDisk() {
    if (names().size() == 1) {
      return names().iterator().next();
    }
    Optional<String> root =
        Stream.concat(names().stream(), archive.links().keySet().stream())
            .flatMap(name -> rootOf(name).stream())
            .min(Comparator.comparing(String::length));
    List<String> disks =
        disks().stream().filter(name -> root.filter(name::startsWith).isEmpty()).toList();
    if (disks.isEmpty() && root.isPresent()) {
      throw ImportedFile.refused(
          "a root file system must be at the top of a tar archive; unpack this one as root, and run "
              + packingCommand("./" + root.get()));
    }
    if (disks.size() != 1) {
      throw ImportedFile.refused(
          "the archive has "
              + (disks.isEmpty()
                  ? "no container image, no root file system, and no file that is named like a disk"
                  : disks.size() + " disks")
              + choices());
    }
    return disks.get(0);
  }

  /** Completes an error with the options that pick a disk. */
  String choices() {
    return names().isEmpty()
        ? ""
        : "; pick a disk with one of "
            + Choices.of("--disk", disks().isEmpty() ? names() : disks());
  }

  static String packingCommand(String root) {
    return "`tar -C %s --xattrs -c . | assetmanagerd asset import -`"
        .formatted(Choices.quoted(root));
  }
}
