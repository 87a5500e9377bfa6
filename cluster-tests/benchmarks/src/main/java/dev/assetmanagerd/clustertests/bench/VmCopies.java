package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.ByteArrayOutputStream;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Copies of one real VM, the prototype. A copy has its own name, uid, asset ids and checksums, and
 * shares those of the template. They are as long as the prototype's, so they can be replaced in any
 * bytes, even in encoded messages.
 *
 * <p>Each contains the copy's <i>stamp</i>, six hexadecimal digits. The stamps rise evenly through
 * their range, so keys are spread as hashes are, and yet are inserted in order.
 *
 * @param prototype its name, from {@link #prototypeOf}
 * @param shared the ids and checksums of the template
 * @param erasure the number of the prototype's erasure, or 0
 * @param manifest of the prototype's own save, if it has one
 */
record VmCopies(
    String prototype,
    VmRecord vm,
    int count,
    Set<String> shared,
    long erasure,
    Optional<SaveManifest> manifest) {
  private static final String NO_STAMP = "zzzzzz";
  private static final Pattern IDENTIFIER =
      Pattern.compile("([0-9a-f]{2}/)?([0-9a-f]{64})|(0[0-9A-Z]{25})");

  /** Nodes verify a manifest, so each copy needs the true checksum of its own. */
  record SaveManifest(String checksum, String form) {}

  /** What differs between copies. */
  enum Field {
    STAMP,
    UPPER_STAMP,
    DIRECTORY,
    UID,
    MANIFEST,
    MANIFEST_DIRECTORY,
    ERASURE;

    /** Stands for the field in a form, whose other characters are bytes. */
    char mark() {
      return (char) (256 + List.of(values()).indexOf(this));
    }

    static Field of(char mark) {
      return values()[mark - 256];
    }
  }

  static String prototypeOf(String kind) {
    return NO_STAMP + "-" + kind;
  }

  String name(int copy) {
    return stamp(copy) + prototype.substring(NO_STAMP.length());
  }

  private String stamp(int copy) {
    return HexFormat.of().toHexDigits(((long) copy << 24) / count, 6);
  }

  VmCopies withManifest(byte[] json) {
    SaveManifest own = new SaveManifest(Hashing.sha256().hashBytes(json).toString(), form(json));
    return new VmCopies(prototype, vm, count, shared, erasure, Optional.of(own));
  }

  private String manifestChecksum(int copy) {
    return manifest
        .map(own -> Hashing.sha256().hashBytes(fill(own.form(), copy)).toString())
        .orElse("");
  }

  long erasureOf(int copy) {
    return erasure - count + copy;
  }

  byte[] value(Field field, int copy) {
    String text =
        switch (field) {
          case STAMP -> stamp(copy);
          case UPPER_STAMP -> stamp(copy).toUpperCase(Locale.ROOT);
          case DIRECTORY -> stamp(copy).substring(0, 2);
          case UID -> VmRows.uid(name(copy), vm);
          case MANIFEST -> manifestChecksum(copy);
          case MANIFEST_DIRECTORY ->
              manifest.isEmpty() ? "" : manifestChecksum(copy).substring(0, 2);
          case ERASURE -> erasure == 0 ? "" : encoded(erasureOf(copy));
        };
    return text.getBytes(ISO_8859_1);
  }

  /** Turns bytes of the prototype into a form: a text with the marks of fields. */
  String form(byte[] original) {
    String form =
        IDENTIFIER
            .matcher(new String(original, ISO_8859_1))
            .replaceAll(this::formOfIdentifier)
            .replace(prototype, Field.STAMP.mark() + prototype.substring(NO_STAMP.length()))
            .replace(VmRows.uid(prototype, vm), String.valueOf(Field.UID.mark()));
    return erasure == 0
        ? form
        : form.replace(encoded(erasure), String.valueOf(Field.ERASURE.mark()));
  }

  private String formOfIdentifier(MatchResult found) {
    String checksum = found.group(2);
    if (shared.contains(checksum == null ? found.group() : checksum)) {
      return found.group();
    }
    if (checksum == null) {
      return "00" + Field.UPPER_STAMP.mark() + found.group().substring(8);
    }
    if (manifest.filter(own -> own.checksum().equals(checksum)).isPresent()) {
      return (found.group(1) == null ? "" : Field.MANIFEST_DIRECTORY.mark() + "/")
          + Field.MANIFEST.mark();
    }
    // The changed digit keeps a copy's checksum from being the prototype's.
    return (found.group(1) == null ? "" : Field.DIRECTORY.mark() + "/")
        + Field.STAMP.mark()
        + (checksum.charAt(6) == '0' ? '1' : '0')
        + checksum.substring(7);
  }

  byte[] fill(String form, int copy) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream(form.length() + 64);
    int done = 0;
    for (int at = 0; at < form.length(); at++) {
      if (form.charAt(at) > 255) {
        bytes.writeBytes(form.substring(done, at).getBytes(ISO_8859_1));
        bytes.writeBytes(value(Field.of(form.charAt(at)), copy));
        done = at + 1;
      }
    }
    bytes.writeBytes(form.substring(done).getBytes(ISO_8859_1));
    return bytes.toByteArray();
  }

  /** Returns an SQL expression that fills a form from columns with the names of the fields. */
  static String expression(String form) {
    StringBuilder sql = new StringBuilder("x'");
    for (int at = 0; at < form.length(); at++) {
      char next = form.charAt(at);
      sql.append(
          next > 255
              ? "' || " + Field.of(next) + " || x'"
              : HexFormat.of().toHexDigits((byte) next));
    }
    return sql.append("'").toString().replace("x'' || ", "").replace(" || x''", "");
  }

  private static String encoded(long number) {
    return Erasure.newBuilder().setNumber(number).build().toByteString().toString(ISO_8859_1);
  }
}
