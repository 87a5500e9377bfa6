package dev.assetmanagerd.simulation;

import com.google.common.collect.Sets;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.zip.GZIPInputStream;

/** A cluster's store, with earlier copies of it and a target for a move. */
final class SimulatedStore {
  private final Script script;
  private final Path root;
  private final List<Path> copies = new ArrayList<>();

  /** Objects that replication has yet to deliver. */
  private final Deque<Path> late = new ArrayDeque<>();

  private boolean moved;

  SimulatedStore(Script script, Path root) throws IOException {
    this.script = script;
    this.root = Files.createDirectories(root);
    Files.writeString(
        root.resolve("next.env"),
        "%1$sSTORAGE_BACKEND=local\n%1$sLOCAL_STORAGE_PATH=%2$s\n"
            .formatted(Callee.PREFIX, root.resolve("target")));
  }

  void configure(SimulatedNode node) {
    node.set("LOCAL_STORAGE_PATH", root.resolve("source").toString());
    node.set("NEXT_STORE_FILE", root.resolve("next.env").toString());
  }

  Path current() {
    return root.resolve(moved ? "target" : "source");
  }

  /** Copies of the source, and objects on their way to it, are of no use from now on. */
  void hasMoved() {
    if (!moved) {
      moved = true;
      copies.clear();
      late.clear();
    }
  }

  @CanIgnoreReturnValue
  Path copy() throws IOException {
    Path copy = root.resolve("copy" + copies.size());
    Trees.copy(current(), copy);
    copies.add(copy);
    return copy;
  }

  void rollBack() throws IOException {
    rollBackTo(script.anyOf(copies));
  }

  void rollBackTo(Path copy) throws IOException {
    script.log("the store goes back to " + copy.getFileName() + " of " + copies.size());
    Trees.copy(copy, current());
  }

  /** Turns the store into a replica, which receives the newer objects later and in any order. */
  void lag() throws IOException {
    Path origin = root.resolve("origin");
    Trees.copy(current(), origin);
    rollBack();
    late.addAll(
        script.shuffled(
            Trees.files(origin).stream()
                .map(origin::relativize)
                .filter(name -> Files.notExists(current().resolve(name)))
                .toList()));
    deliver(script.below(100));
  }

  boolean isLagging() {
    return !late.isEmpty();
  }

  void deliver(int percent) throws IOException {
    for (int left = late.size() * percent / 100; left > 0; left--) {
      Path name = late.remove();
      script.log("the store receives " + name);
      Files.createDirectories(current().resolve(name).getParent());
      Files.move(
          root.resolve("origin").resolve(name),
          current().resolve(name),
          StandardCopyOption.ATOMIC_MOVE);
    }
  }

  boolean hasErasureOf(String vm) {
    return Trees.files(current().resolve(".notes/erased")).stream()
        .anyMatch(file -> file.getFileName().toString().matches(vm + "@\\d+"));
  }

  Set<String> missing(Set<String> blobs) {
    return Set.copyOf(Sets.filter(blobs, blob -> Files.notExists(current().resolve(blob))));
  }

  /** The saves that a recovery record names and whose blobs are all there, with those blobs. */
  Map<String, Set<String>> intactSaves() throws IOException {
    Map<String, Set<String>> saves = new HashMap<>();
    for (Path file : Trees.files(current().resolve(".notes/vms"))) {
      if (!file.getFileName().toString().matches(".*@\\d+")) {
        continue; // it is still being written
      }
      try (InputStream in = new GZIPInputStream(Files.newInputStream(file))) {
        RecoveryRecord record = RecoveryRecord.parseFrom(in);
        Map<String, String> locations = new HashMap<>();
        record
            .getMembersList()
            .forEach(member ->
                locations.put(member.getAsset().getId(), member.getAsset().getLocation()));
        for (DeletedRecord save : record.getSavesList()) {
          Set<String> blobs = Sets.newHashSet(save.getAsset().getLocation());
          save.getMembersList().forEach(member -> blobs.add(locations.get(member.getAssetId())));
          if (missing(blobs).isEmpty()) {
            saves.put(save.getAsset().getId(), blobs);
          }
        }
      } catch (NoSuchFileException replaced) {
        return intactSaves();
      }
    }
    return saves;
  }
}
