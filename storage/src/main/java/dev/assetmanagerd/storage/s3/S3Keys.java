package dev.assetmanagerd.storage.s3;

import static dev.assetmanagerd.storage.blob.BlobLocationSyntax.requireUlid;

import dev.assetmanagerd.storage.blob.BlobLocationSyntax;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import dev.assetmanagerd.storage.blob.Sha256;
import java.util.Optional;
import java.util.UUID;

/**
 * Converts locations to keys of objects and back.
 *
 * <p>A blob's key is the prefix and the location. The store's own objects have names that begin
 * with a dot, which no location does: {@code .uploads/UPLOAD/PART}, {@code .indexes/…}, {@code
 * .notes/…}, {@code .probe/…} and {@code .quarantine/…}.
 */
final class S3Keys {
  static final String PROBES = ".probe/";
  static final String UPLOADS = ".uploads/";

  private final String bucket;
  private final String prefix;

  S3Keys(String bucket, String prefix) {
    this.bucket = bucket;
    this.prefix = prefix;
  }

  /**
   * Returns the location without {@code s3://bucket/prefix/}, if it begins with that.
   *
   * @throws InvalidLocationException also if it is in another bucket
   */
  String location(String given) throws InvalidLocationException {
    String location = given;
    if (given.startsWith("s3://")) {
      String root = "s3://" + bucket + "/" + prefix;
      if (!given.startsWith(root)) {
        throw new InvalidLocationException(given, "is outside " + root);
      }
      location = given.substring(root.length());
    }
    BlobLocationSyntax.check(location);
    return location;
  }

  /**
   * Returns the object key for a validated blob location, or for an internal name such as {@code
   * .probe/…}.
   */
  String key(String location) {
    return prefix + location;
  }

  /** Returns the location of a key; empty if it is outside the prefix. */
  Optional<String> ofKey(String key) {
    return key.startsWith(prefix) ? Optional.of(key.substring(prefix.length())) : Optional.empty();
  }

  String uploadKeys(String uploadId) {
    return prefix + UPLOADS + requireUlid(uploadId) + "/";
  }

  String partKey(String uploadId, String partId) {
    return uploadKeys(uploadId) + requireUlid(partId);
  }

  String directKey(String uploadId) {
    return uploadKeys(uploadId) + "direct";
  }

  /**
   * Returns the key for a client's multipart upload. It differs from {@code directKey}, because the
   * content there is tied to a signed digest, and parts are not.
   */
  String joinedKey(String uploadId) {
    return uploadKeys(uploadId) + "joined";
  }

  /** Returns a new, unique key for the node's private copy of a direct upload. */
  String takenKey(String uploadId) {
    return uploadKeys(uploadId) + "taken-" + UUID.randomUUID();
  }

  /** Returns the id of the upload that a key belongs to; empty if it belongs to none. */
  Optional<String> uploadOf(String key) {
    return ofKey(key)
        .filter(name -> name.startsWith(UPLOADS))
        .map(name -> name.substring(UPLOADS.length()))
        .filter(name -> name.indexOf('/') > 0)
        .map(name -> name.substring(0, name.indexOf('/')))
        .filter(BlobLocationSyntax::isUlid);
  }

  /**
   * Returns whether a key belongs to one of our uploads or content-addressed blobs, rather than to
   * another user of the bucket.
   */
  boolean isOurs(String key) {
    return uploadOf(key).isPresent() || ofKey(key).filter(Sha256::isLocationOfAny).isPresent();
  }
}
