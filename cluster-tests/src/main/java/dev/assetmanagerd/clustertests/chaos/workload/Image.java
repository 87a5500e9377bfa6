package dev.assetmanagerd.clustertests.chaos.workload;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.clustertests.chaos.workload.AssetSpec.Content;
import dev.assetmanagerd.clustertests.client.RandomContent;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/** An asset of the {@link ImageClient}. Its id always has the same content. Immutable. */
final class Image {
  private final String id;
  private final boolean onWeb;
  private final byte[] bytes;
  private final Content content;

  /**
   * @param onWeb whether it is registered by URL; otherwise it is uploaded
   */
  Image(String id, boolean onWeb, RandomContent random) {
    this.id = id;
    this.onWeb = onWeb;
    try (InputStream in = random.open()) {
      this.bytes = in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    this.content = new Content(random.seed(), random.size(), sha256(bytes));
  }

  static String sha256(byte[] bytes) {
    return Hashing.sha256().hashBytes(bytes).toString();
  }

  String id() {
    return id;
  }

  boolean onWeb() {
    return onWeb;
  }

  Content content() {
    return content;
  }

  /** Returns the right bytes, which the caller must not change. */
  byte[] bytes() {
    return bytes;
  }

  /** Returns the position of the one byte that damage changes. */
  int damagedPosition() {
    return bytes.length / 2;
  }

  byte[] damagedBytes() {
    byte[] damaged = bytes.clone();
    damaged[damagedPosition()] ^= 1;
    return damaged;
  }
}
