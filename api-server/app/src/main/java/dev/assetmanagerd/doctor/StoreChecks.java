package dev.assetmanagerd.doctor;

import dev.assetmanagerd.cli.base.Finding;
import dev.assetmanagerd.cli.base.Finding.Result;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.StorageKind;
import dev.assetmanagerd.setup.BlobStores;
import dev.assetmanagerd.setup.OwnStore;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.storage.blob.StoreTrial;
import dev.assetmanagerd.storage.file.DiskStat;
import dev.assetmanagerd.storage.nfs.Mount;
import dev.assetmanagerd.storage.nfs.MountCheck;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.RootReport;
import dev.assetmanagerd.storage.s3.S3BlobStore;
import dev.assetmanagerd.storage.s3.S3Options;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The checks of the blob store and of the roots of VM directories that {@code doctor} makes. */
final class StoreChecks {
  static final String NEXT_STORE = "next-store";
  private static final String STORE = "blob-store";
  private static final String PLACEMENT = "placement";
  private static final long SLOW_MILLIS = 1000;

  private StoreChecks() {}

  static Finding store(NodeConfig config) throws IOException {
    Finding access = access(config);
    if (access.result() == Result.problem) {
      return access;
    }
    String advice = "until then, the node is not ready and leaves the store alone";
    try {
      return OwnStore.mismatch(config)
          .map(why -> Finding.problem(STORE, why, advice))
          .orElse(access);
    } catch (StartException e) {
      return Finding.problem(
          STORE, String.valueOf(e.getMessage()), "check the store's mount and path");
    } catch (IOException e) {
      return Finding.warning(
          STORE, access.found(), "its identity was not checked: " + e.getMessage());
    }
  }

  private static Finding access(NodeConfig config) throws IOException {
    return config.storage().kind() == StorageKind.S3 ? bucket(config) : directory(config);
  }

  static Finding nextStore(NodeConfig next) throws IOException {
    Finding store = access(next);
    return new Finding(NEXT_STORE, store.result(), store.found(), store.advice());
  }

  /** Tests the bucket like a starting node, but spools files in another directory. */
  private static Finding bucket(NodeConfig config) throws IOException {
    NodeConfig.S3 s3 = config.storage().s3();
    Path spool = Files.createTempDirectory("assetmanagerd-doctor");
    try {
      return bucket(
          BlobStores.options(config, s3.bucket().orElseThrow(), s3.prefix()).spoolingIn(spool));
    } catch (IOException e) {
      return Finding.problem(
          STORE, String.valueOf(e.getMessage()), "see the S3_ options; a node would not start");
    } finally {
      Files.deleteIfExists(spool);
    }
  }

  private static Finding bucket(S3Options options) throws IOException {
    long start = System.nanoTime();
    S3BlobStore store = S3BlobStore.open(options);
    long millis = millisSince(start);
    boolean conditional = store.isConditional();

    store.close();
    String found =
        "%s: an object was stored, read and deleted, in %d ms"
            .formatted(options.storeName(), millis);

    return conditional
        ? rateSpeed(found, millis)
        : Finding.warning(
            STORE,
            found + "; it does not support If-None-Match",
            "nodes check before they write, which is safe but costs one more request");
  }

  private static Finding directory(NodeConfig config) {
    Path root = config.storage().root().orElseThrow();
    try {
      Mount mount = MountCheck.of(root);
      if (config.storage().kind() == StorageKind.NFS
          && config.storage().requireMount()
          && !mount.isNfs()) {
        return Finding.problem(
            STORE,
            "%s is on a %s".formatted(root, mount.description()),
            "mount the export there; a node would not start");
      }
      return Files.isDirectory(root)
          ? probe(config, root, mount)
          : Finding.warning(
              STORE,
              root + " does not exist",
              "the node creates it at its start, if it has permission");
    } catch (IOException e) {
      return Finding.problem(
          STORE, root + ": " + e.getMessage(), "fix this error; a node would not start");
    }
  }

  private static Finding probe(NodeConfig config, Path root, Mount mount) throws IOException {
    long start = System.nanoTime();
    StoreTrial.run(root, config.cluster().nodeId(), BlobStores.owner(config));
    long millis = millisSince(start);
    String found =
        "%s on a %s: a file was written, renamed and read, in %d ms"
            .formatted(root, mount.description(), millis);
    List<String> doubts = MountCheck.doubts(mount);
    return doubts.isEmpty()
        ? rateSpeed(found, millis)
        : Finding.warning(STORE, found, String.join("; ", doubts));
  }

  private static Finding rateSpeed(String found, long millis) {
    return millis <= SLOW_MILLIS
        ? Finding.ok(STORE, found)
        : Finding.warning(STORE, found, "that is slow; check the server and the network");
  }

  /** Checks how files can be placed in each of the roots. */
  static Finding placement(NodeConfig config) {
    Path source =
        config.storage().kind() == StorageKind.LOCAL && !config.isOfAgent()
            ? config.storage().root().orElseThrow()
            : config.storage().cache().directory();
    if (!Files.isDirectory(source)) {
      return Finding.warning(
          PLACEMENT,
          "the source directory " + source + " does not exist",
          "run this again when the %s has created it".formatted(HostChecks.server(config)));
    }
    List<Finding> roots =
        new Placement(config.prepareRoots(), Clock.systemUTC())
            .probe(source, config.prepare().access()).stream()
                .map(report -> placement(report, source, HostChecks.server(config)))
                .toList();
    return new Finding(
        PLACEMENT,
        roots.stream().map(Finding::result).max(Comparator.naturalOrder()).orElse(Result.ok),
        roots.isEmpty() ? "no PREPARE_ROOTS" : joined(roots, Finding::found),
        joined(roots, Finding::advice));
  }

  private static String joined(List<Finding> findings, Function<Finding, String> part) {
    return findings.stream()
        .map(part)
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining("; "));
  }

  private static Finding placement(RootReport report, Path source, String server) {
    if (report instanceof RootReport.Usable usable) {
      String found =
          "%s: read-only files are %s, writable ones %s"
              .formatted(usable.root(), text(usable.readOnly()), text(usable.writable()));
      if (usable.writable() == PlacementMethod.COPIED) {
        found +=
            "; without reflinks, large images need ready copies (PREPARE_AHEAD), and a burst of VMs waits seconds for more;"
                + " with images and VM directories on one XFS, a copy of any size takes milliseconds, and no space until it is written";
      }
      return usable.readOnly() == PlacementMethod.LINKED
          ? Finding.ok(PLACEMENT, found)
          : Finding.warning(
              PLACEMENT,
              found,
              "put %s and %s under one mount, for hard links".formatted(source, usable.root()));
    }
    if (report instanceof RootReport.Unusable unusable) {
      if (DiskStat.lacksInodes(unusable.root())) {
        return Finding.warning(
            PLACEMENT, unusable.root() + ": its disk has no inodes left", "delete files there");
      }
      String found = unusable.root() + ": " + unusable.problem();
      return unusable.reason() == Reason.OWNER_REFUSED || unusable.reason() == Reason.IN_THE_WAY
          ? Finding.problem(
              PLACEMENT,
              found,
              "see PREPARE_ROOTS and PREPARE_OWNER; the " + server + " would not start")
          : Finding.warning(
              PLACEMENT, found, "let the %s's user write to %s".formatted(server, unusable.root()));
    }
    return Finding.ok(PLACEMENT, report.root() + " does not exist; it is created at first use");
  }

  private static String text(PlacementMethod method) {
    return method.name().toLowerCase(Locale.ROOT);
  }

  private static long millisSince(long nanos) {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos);
  }
}
