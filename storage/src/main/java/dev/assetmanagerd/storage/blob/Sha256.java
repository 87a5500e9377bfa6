package dev.assetmanagerd.storage.blob;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.storage.stream.StreamDigester;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A SHA-256 digest.
 *
 * @param hex 64 lower-case hexadecimal digits
 */
public record Sha256(String hex) {
  private static final String MADE_UP = "e".repeat(16);
  private static final Pattern SYNTAX = Pattern.compile("[0-9a-f]{64}");

  /**
   * Matches a location's optional numeric suffix. A blob's first location has none, and the next
   * has ".2".
   */
  private static final String NUMBER = "(\\.([2-9]|[1-9][0-9]{1,8}))?";

  private static final Pattern NUMBER_SYNTAX = Pattern.compile(NUMBER);
  private static final Pattern UNIQUE_SYNTAX =
      Pattern.compile("([0-9a-f]{2})/\\1[0-9a-f]{62}\\.[1-8][0-9]{8}");
  private static final Pattern FILE_NAME_SYNTAX = Pattern.compile("[0-9a-f]{64}" + NUMBER);

  public Sha256 {
    if (!SYNTAX.matcher(hex).matches()) {
      throw new IllegalArgumentException("not 64 lower-case hexadecimal digits: " + hex);
    }
  }

  /** Whether the text consists of 64 lower-case hexadecimal digits. */
  public static boolean isDigest(String text) {
    return SYNTAX.matcher(text).matches();
  }

  /** Returns the digest that a location belongs to, if there is one. */
  public static Optional<Sha256> ofLocation(String location) {
    return isLocationOfAny(location)
        ? Optional.of(new Sha256(location.substring(3, 67)))
        : Optional.empty();
  }

  /** Wraps the 32 raw bytes of a digest, without hashing them. */
  public static Sha256 of(byte[] bytes) {
    return new Sha256(HexFormat.of().formatHex(bytes));
  }

  public byte[] bytes() {
    return HexFormat.of().parseHex(hex);
  }

  /** Returns the first 8 bytes of the digest as a number. */
  public long prefix() {
    return Long.parseUnsignedLong(hex, 0, 16, 16);
  }

  /** Returns the first location of the blob with this digest, in every store: {@code ab/abcd…}. */
  public String location() {
    return hex.substring(0, 2) + "/" + hex;
  }

  /**
   * Returns whether a location belongs to this digest: {@link #location()}, or that with a number
   * from 2 on, like {@code ab/abcd….2}. Bytes that are uploaded again while their blob is being
   * deleted get the next number, so that the deletion cannot hit them.
   */
  public boolean isLocation(String location) {
    return location.startsWith(location())
        && NUMBER_SYNTAX.matcher(location.substring(location().length())).matches();
  }

  /** Throws unless {@link #isLocation} is true. */
  public void requireLocation(String location) throws InvalidLocationException {
    if (!isLocation(location)) {
      throw new InvalidLocationException(location, "is not a location of digest " + this);
    }
  }

  /** Returns whether a location belongs to any digest. */
  public static boolean isLocationOfAny(String location) {
    int slash = location.indexOf('/');
    String name = location.substring(slash + 1);
    return slash == 2 && name.startsWith(location.substring(0, 2)) && isFileName(name);
  }

  /**
   * Returns whether the registry gives out this location only once. It does so for packs and their
   * manifests, which have neither a sidecar file nor a block index.
   */
  public static boolean isUniqueLocation(String location) {
    return UNIQUE_SYNTAX.matcher(location).matches();
  }

  /** Whether the name is a digest with an optional number, as in the last segment of a location. */
  static boolean isFileName(String name) {
    return FILE_NAME_SYNTAX.matcher(name).matches();
  }

  @Override
  public String toString() {
    return hex;
  }

  /**
   * Derives a synthetic cache key for content whose SHA-256 is unknown. A fixed prefix makes it
   * differ from the description's real digest, so that nobody can upload a blob with this key.
   */
  public static Sha256 madeUp(String description) {
    String digest =
        HexFormat.of().formatHex(StreamDigester.newSha256().digest(description.getBytes(UTF_8)));
    return new Sha256(MADE_UP + digest.substring(MADE_UP.length()));
  }

  public static boolean isMadeUp(String checksum) {
    return checksum.startsWith(MADE_UP);
  }
}
