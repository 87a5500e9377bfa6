package dev.assetmanagerd.storage.s3;

import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.http.async.SdkAsyncHttpClient;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/** The SDK's objects that a store uses. */
record S3Resources(
    S3AsyncClient client,
    S3RetryCounter retries,
    SdkAsyncHttpClient http,
    S3Presigner presigner,
    AwsCredentialsProvider credentials)
    implements AutoCloseable {
  /** Creates the clients without contacting the server. */
  static S3Resources open(S3Options options) {
    AwsCredentialsProvider credentials = S3Clients.credentials(options.credentials());
    SdkAsyncHttpClient http = S3Clients.http(options);
    S3RetryCounter retries = new S3RetryCounter();
    return new S3Resources(
        S3Clients.client(options, credentials, http, retries),
        retries,
        http,
        S3Clients.presigner(options, credentials),
        credentials);
  }

  @Override
  public void close() {
    client.close();
    http.close();
    presigner.close();
    if (credentials instanceof SdkAutoCloseable closeable) {
      closeable.close();
    }
  }
}
