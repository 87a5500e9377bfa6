package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.util.List;
import java.util.stream.Stream;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Implements {@link StoreMetadataFiles} for a store in a bucket. */
record S3MetadataFiles(S3Calls calls, S3Objects objects, S3Keys keys)
    implements StoreMetadataFiles {
  @Override
  public void put(String name, byte[] content) throws IOException {
    PutObjectRequest.Builder request =
        PutObjectRequest.builder()
            .bucket(calls.options().bucket())
            .key(keys.key(name))
            .contentMD5(MultipartDigests.md5(content))
            .overrideConfiguration(calls.within(content.length));
    calls.await(
        "putting " + name,
        content.length,
        calls.client().putObject(request.build(), AsyncRequestBody.fromBytes(content)));
  }

  @Override
  public byte[] read(String name) throws IOException {
    try (InputStream in =
        Channels.newInputStream(S3ObjectChannel.open(calls, keys.key(name), 0, -1))) {
      return in.readAllBytes();
    }
  }

  @Override
  public void delete(String name) throws IOException {
    objects.delete(keys.key(name));
  }

  @Override
  public List<String> list(String prefix, int limit) throws IOException {
    try (Stream<S3Object> found = S3Listing.of(calls, keys.key(prefix), "")) {
      return found
          .map(object -> object.key().substring(keys.key("").length()))
          .filter(name -> !name.endsWith("/"))
          .limit(limit)
          .toList();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }
}
