package dev.assetmanagerd.clustertests.builderd;

import com.google.common.hash.Hashing;
import com.google.common.io.ByteSource;
import com.google.common.io.MoreFiles;
import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.builderd.v1.ImageMetadata;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour;
import dev.assetmanagerd.clustertests.client.RandomContent;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/** One build of the stand-in. Thread-safe. */
final class StandInBuild {
  private static final long DEFAULT_BYTES = 200_000;

  private final String id;
  private final BuildConfig config;
  private final String key;
  private final Behaviour behaviour;
  private final long startedNanos = System.nanoTime();
  private BuildState state = BuildState.BUILD_STATE_BUILDING;
  private String error = "";
  private String path = "";
  private long size;
  private String checksum = "";

  StandInBuild(String id, BuildConfig config, String key, Behaviour behaviour) {
    this.id = id;
    this.config = config;
    this.key = key;
    this.behaviour = behaviour;
  }

  String id() {
    return id;
  }

  BuildConfig config() {
    return config;
  }

  /** Returns the part of the Idempotency-Key that all attempts of the build share. */
  String key() {
    return key;
  }

  String image() {
    return config.getSource().getDockerImage().getImageUri();
  }

  long durationMillis() {
    return behaviour.getDurationMillis();
  }

  synchronized BuildState state() {
    return state;
  }

  synchronized void complete() {
    state = BuildState.BUILD_STATE_COMPLETED;
  }

  synchronized void fail(String why) {
    state = BuildState.BUILD_STATE_FAILED;
    error = why;
  }

  /** Returns the artifact's bytes. Unless a file is given, they differ from build to build. */
  ByteSource artifact() {
    if (!behaviour.getArtifactFile().isEmpty()) {
      return MoreFiles.asByteSource(Path.of(behaviour.getArtifactFile()));
    }
    long bytes = behaviour.getArtifactBytes();
    return random(image() + id, bytes == 0 ? DEFAULT_BYTES : bytes);
  }

  static ByteSource random(String seed, long bytes) {
    return new ByteSource() {
      @Override
      public InputStream openStream() {
        return new RandomContent(seed.hashCode(), bytes).open();
      }
    };
  }

  /** Writes the artifact atomically into the nodes' blob store. */
  synchronized void leaveIn(String store) {
    ByteSource artifact = artifact();
    Path target = Path.of(store).resolve("builds").resolve(id + ".ext4");
    try (InputStream content = artifact.openStream()) {
      Path directory = Files.createDirectories(target.resolveSibling(""));
      Path part = directory.resolve(id + ".part");
      Files.copy(content, part, StandardCopyOption.REPLACE_EXISTING);
      Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
      size = artifact.size();
      checksum = artifact.hash(Hashing.sha256()).toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    path = target.toString();
  }

  synchronized BuildJob job() {
    long elapsedMillis = (System.nanoTime() - startedNanos) / 1_000_000;
    boolean done = state == BuildState.BUILD_STATE_COMPLETED;
    int percent = (int) Math.min(99, elapsedMillis * 100 / Math.max(1, durationMillis()));
    BuildJob.Builder job = BuildJob.newBuilder();
    // builderd knows the metadata before it uploads, also where this stand-in completes afterwards.
    if (done || elapsedMillis >= durationMillis()) {
      job.setImageMetadata(container());
    }
    return job.setBuildId(id)
        .setState(state)
        .setRootfsPath(path)
        .setRootfsSizeBytes(size)
        .setRootfsChecksum(checksum)
        .setErrorMessage(error)
        .setProgressPercent(done ? 100 : percent)
        .setCurrentStep(percent < 50 ? "extracting" : "packing")
        .build();
  }

  /** Describes the container of pull/make-web-image. builderd's ports have no protocol. */
  private ImageMetadata container() {
    return ImageMetadata.newBuilder()
        .setOriginalImage(image())
        .addEntrypoint("/bin/busybox")
        .addAllCommand(List.of("httpd", "-f", "-p", "8000"))
        .setWorkingDir("/www")
        .putEnv("MODE", "production")
        .addExposedPorts("8000")
        .build();
  }
}
