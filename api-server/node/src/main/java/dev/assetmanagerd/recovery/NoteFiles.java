package dev.assetmanagerd.recovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.StoreFiles;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The notes of a store, below {@code .notes/}. A name ends in a number that only grows, and no file
 * changes. So a late writer cannot hide a newer note, even in a store without conditional writes.
 * This is stored format.
 */
public record NoteFiles(StoreFiles files) {
  /** A recovery takes the notes of VMs in so many parts. */
  static final int PARTS = 256;

  private static final String OWNERS = ".notes/owner/";
  private static final String VMS = ".notes/vms/";
  private static final String ERASED = ".notes/erased/";
  private static final String REVOKED = ".notes/revoked/all@";
  private static final Pattern NOTE = Pattern.compile("([^/]+)@(\\d{19})$");

  /** The file of a note. */
  record Name(String file, String vm, long sequence) {}

  static String marker(int generation, String token) {
    return "%06d-%s".formatted(generation, token);
  }

  static int generationOf(String marker) {
    return Integer.parseInt(marker.substring(0, marker.indexOf('-')));
  }

  /** The marker that counts; empty if the store has none. */
  public Optional<String> owner() throws IOException {
    return files.list(OWNERS).stream()
        .map(name -> name.substring(OWNERS.length()))
        .filter(name -> name.matches("\\d{6}-.+"))
        .max(Comparator.naturalOrder());
  }

  /** Names the cluster of a marker, for people. */
  public String describe(String marker) throws IOException {
    return new String(files.read(OWNERS + marker), UTF_8).lines().findFirst().orElse("")
        + " (generation "
        + generationOf(marker)
        + ")";
  }

  void mark(String marker, String cluster) throws IOException {
    files.put(
        OWNERS + marker,
        (cluster + "\nThe last file here names the cluster that owns this store. Keep it.\n")
            .getBytes(UTF_8));
  }

  boolean hasVms() throws IOException {
    return !files.list(VMS, 1).isEmpty();
  }

  private static String prefixOf(String vm) {
    return VMS + Hashing.sha256().hashString(vm, UTF_8).toString().substring(0, 2) + "/" + vm + "@";
  }

  private static String numbered(String prefix, long sequence) {
    return prefix + "%019d".formatted(sequence);
  }

  List<Name> of(String vm) throws IOException {
    return list(prefixOf(vm));
  }

  /** The newest note of each VM in a part. */
  List<Name> newestIn(int part) throws IOException {
    Map<String, Name> newest = new TreeMap<>();
    list(VMS + "%02x/".formatted(part)).forEach(name -> newest.put(name.vm(), name));
    return List.copyOf(newest.values());
  }

  /** The oldest first. */
  private List<Name> list(String prefix) throws IOException {
    List<Name> names = new ArrayList<>();
    for (String file : files.list(prefix)) {
      Matcher note = NOTE.matcher(file);
      Long sequence = note.find() ? Longs.tryParse(note.group(2)) : null;
      if (sequence != null) {
        names.add(new Name(file, note.group(1), sequence));
      }
    }
    names.sort(Comparator.comparingLong(Name::sequence));
    return names;
  }

  void put(VmNote note) throws IOException {
    put(numbered(prefixOf(note.getName()), note.getSequence()), note);
  }

  /** Empty if the file is damaged. */
  Optional<VmNote> read(Name name) throws IOException {
    return read(name, VmNote.parser())
        .filter(note -> note.getName().equals(name.vm()) && note.getSequence() == name.sequence());
  }

  /** A damaged note would hide all later ones of its VM that have a lower sequence. */
  void setAside(Name name) throws IOException {
    files.put(name.file() + ".damaged", files.read(name.file()));
    deleteBefore(of(name.vm()), name.sequence() + 1);
  }

  /** Deletes a VM's notes up to a sequence, with its lists of erased blobs. */
  void forget(String vm, long sequence) throws IOException {
    for (Name name : Iterables.concat(list(ERASED + vm + "@"), of(vm))) {
      if (name.sequence() <= sequence) {
        files.delete(name.file());
      }
    }
  }

  /** Explains to the check of an older backup why these blobs are missing. */
  public void put(Erasure erasure, long sequence) throws IOException {
    put(
        numbered(ERASED + erasure.getName() + "@", sequence),
        Erasure.newBuilder().addAllLocations(erasure.getLocationsList()).build());
  }

  public Set<String> erasedLocations() throws IOException {
    Set<String> locations = new HashSet<>();
    for (Name name : list(ERASED)) {
      read(name, Erasure.parser())
          .ifPresent(erasure -> locations.addAll(erasure.getLocationsList()));
    }
    return locations;
  }

  /** Stores the list unless the store has it, and deletes older ones. */
  void put(Revocations revocations) throws IOException {
    List<Name> names = list(REVOKED);
    if (names.stream().noneMatch(name -> name.sequence() == revocations.getSequence())) {
      put(numbered(REVOKED, revocations.getSequence()), revocations);
    }
    deleteBefore(names, revocations.getSequence());
  }

  void deleteBefore(List<Name> names, long sequence) throws IOException {
    for (Name name : names) {
      if (name.sequence() < sequence) {
        files.delete(name.file());
      }
    }
  }

  /** Empty if the newest list is damaged. */
  public Optional<Revocations> revocations() throws IOException {
    List<Name> names = list(REVOKED);
    return names.isEmpty()
        ? Optional.of(Revocations.getDefaultInstance())
        : read(names.get(names.size() - 1), Revocations.parser());
  }

  /** The checksum of gzip finds damage. */
  private void put(String file, Message content) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      content.writeTo(out);
    }
    files.put(file, bytes.toByteArray());
  }

  private <T> Optional<T> read(Name name, Parser<T> parser) throws IOException {
    byte[] bytes = files.read(name.file());
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
      return Optional.of(parser.parseFrom(in.readAllBytes()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
