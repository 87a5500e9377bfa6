package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/** A bucket in MinIO, which a test can replicate step by step. */
record Bucket(S3Server server, String name) {
  static Bucket create() throws IOException {
    S3Server minio = RealServer.MINIO.shared();
    return new Bucket(minio, minio.newBucket());
  }

  ClusterOptions asStore(ClusterOptions options) {
    return options.withBucket(server.endpoint(), name);
  }

  void copyTo(Bucket target, Predicate<String> wanted) {
    try (S3AsyncClient s3 =
        S3AsyncClient.builder()
            .endpointOverride(server.endpoint())
            .forcePathStyle(true)
            .region(Region.US_EAST_1)
            .credentialsProvider(
                StaticCredentialsProvider.create(
                    AwsBasicCredentials.create(S3Server.KEY, S3Server.SECRET)))
            .build()) {
      List<String> keys = new ArrayList<>();
      s3.listObjectsV2Paginator(list -> list.bucket(name))
          .contents()
          .subscribe(object -> keys.add(object.key()))
          .join();
      keys.stream()
          .filter(wanted)
          .forEach(key ->
              s3.copyObject(object ->
                      object
                          .sourceBucket(name)
                          .sourceKey(key)
                          .destinationBucket(target.name)
                          .destinationKey(key))
                  .join());
    }
  }
}
