package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.net.URI;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Lets clients upload directly to the store instead of through a node. The bytes are kept with the
 * {@linkplain UploadPartStore parts} of the upload, and are not a blob until they are published.
 * Not every store supports this. Thread-safe; blocks for I/O.
 */
public interface DirectUploads {
  /**
   * A signed request, which a client can send without credentials.
   *
   * @param method HTTP method
   * @param url secret until it has expired
   * @param headers that the client must send unchanged
   * @param expiresAt when the signature ends, or the temporary credentials behind it
   */
  record SignedRequest(String method, URI url, Map<String, String> headers, Instant expiresAt) {}

  /** Returns how many bytes one request can upload. */
  long maxBytes();

  /** Whether the store refuses bytes that do not have the SHA-256 of their request. */
  boolean checksDigests();

  /**
   * Signs an upload of exactly this many bytes. If the store checks digests, only the bytes of this
   * digest can be uploaded.
   */
  SignedRequest sign(String uploadId, Sha256 digest, long sizeBytes, Duration validity)
      throws IOException;

  /** Signed requests that each upload the next {@code partBytes} of a file. */
  record Parts(String id, long partBytes, List<SignedRequest> requests) {}

  /**
   * Signs an upload over several connections. Empty if the file is too small for that to be faster,
   * or the store refuses.
   */
  Optional<Parts> signParts(String uploadId, long sizeBytes, Duration validity) throws IOException;

  /**
   * Joins uploaded parts, so that {@link #stat} finds them. They are not verified yet. Does nothing
   * if the store has no such parts, as after an earlier call.
   */
  void joinParts(String uploadId, String partsId, List<String> etags, long sizeBytes)
      throws IOException;

  /**
   * Signs an upload straight to the location of a blob. Empty unless the store rejects content that
   * does not match the digest. That check makes a late or repeated request harmless.
   */
  Optional<SignedRequest> signPut(String location, Sha256 digest, long sizeBytes, Duration validity)
      throws IOException;

  /** Signs a download of a blob. The client may add a {@code Range} header. */
  SignedRequest signGet(String location, Duration validity) throws IOException;

  /**
   * Looks up what the client has uploaded; empty if there is nothing yet. The location in the
   * result is not the location of a blob.
   */
  Optional<BlobStat> stat(String uploadId) throws IOException;

  /**
   * Protects the uploaded bytes from being overwritten by the client, who can repeat its request as
   * long as the signature is valid. Afterwards they can be verified and published without changing
   * in between. The caller always closes the result.
   *
   * @param found what {@link #stat} returned
   * @throws UploadChangedException if the client has changed the upload since
   */
  Taken take(String uploadId, BlobStat found) throws IOException;

  /** Uploaded bytes that the client can no longer change. For one thread; blocks for I/O. */
  interface Taken extends AutoCloseable {
    /** Describes the bytes. If this has no digest, they must be read to verify them. */
    BlobStat stat();

    /** Opens the bytes that {@link #publish} would publish. The caller closes the channel. */
    ReadableByteChannel open() throws IOException;

    /** Like {@link #open}, but faster for a caller that reads all bytes. */
    default ReadableByteChannel openWhole() throws IOException {
      return open();
    }

    /**
     * Makes the bytes a blob, by a copy inside the store. When this returns, the blob is complete
     * and visible to every node. The caller must have verified the bytes before, by the digest in
     * {@link #stat} or by reading them.
     *
     * @param digest that was verified
     * @throws IOException if it fails; bytes that were not verified are never published
     */
    void publish(String location, Sha256 digest) throws IOException;

    /** Releases the bytes. What cannot be deleted now is deleted with the upload. */
    @Override
    void close();
  }
}
