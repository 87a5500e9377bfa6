package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.bouncycastle.crypto.digests.SHA256Digest;

/**
 * A SHA-256 digest whose state can be stored, and continued by another process. So every node knows
 * the digest of an unfinished upload without reading it again. The JDK's own digest cannot do this.
 * For one thread at a time.
 */
final class RunningDigest {
  private final SHA256Digest digest;

  private RunningDigest(SHA256Digest digest) {
    this.digest = digest;
  }

  /** Returns a digest of no bytes. */
  static RunningDigest begin() {
    return new RunningDigest(new SHA256Digest());
  }

  /** Continues from a stored {@link #state}. */
  static RunningDigest goOn(ByteString state) {
    return new RunningDigest(new SHA256Digest(state.toByteArray()));
  }

  /** Consumes the remaining bytes of a buffer. */
  void update(ByteBuffer bytes) {
    byte[] copy = new byte[bytes.remaining()];
    bytes.get(copy);
    digest.update(copy, 0, copy.length);
  }

  /** Returns the state, which has at most 117 bytes. */
  ByteString state() {
    return ByteString.copyFrom(digest.getEncodedState());
  }

  /** Returns the digest of the bytes so far in lower-case hexadecimal. More bytes may follow. */
  String hex() {
    SHA256Digest end = new SHA256Digest(digest);
    byte[] bytes = new byte[end.getDigestSize()];
    end.doFinal(bytes, 0);
    return HexFormat.of().formatHex(bytes);
  }
}
