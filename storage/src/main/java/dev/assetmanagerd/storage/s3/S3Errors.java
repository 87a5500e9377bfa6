package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.UnknownHostException;
import java.nio.file.NoSuchFileException;
import java.security.cert.CertificateException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;

/**
 * Converts failures to the exceptions of {@link dev.assetmanagerd.storage.blob}. Messages have only
 * the status and code of a server's response, because its text may quote what was signed.
 */
final class S3Errors {
  private static final int MAX_REASON_CHARS = 300;
  private static final int HTTP_TOO_MANY_REQUESTS = 429;
  private static final int HTTP_SERVER_ERROR = 500;

  private final String store;

  S3Errors(String store) {
    this.store = store;
  }

  /**
   * @param what was done, and with which object
   * @param failure from the SDK or a future
   */
  IOException map(String what, Throwable failure) {
    Throwable cause = Await.cause(failure);
    if (cause instanceof AwsServiceException answer) {
      return map(what, answer);
    }
    return new BlobStoreUnavailableException(store, what + ": " + reason(cause), cause);
  }

  BlobStoreUnavailableException noBucket(Throwable cause) {
    return new BlobStoreUnavailableException(store, "there is no such bucket", cause);
  }

  BlobStoreUnavailableException wrongRegion(String message, @Nullable Throwable cause) {
    Optional<String> named =
        cause instanceof AwsServiceException answer && answer.awsErrorDetails() != null
            ? answer.awsErrorDetails().sdkHttpResponse().firstMatchingHeader("x-amz-bucket-region")
            : Optional.empty();
    return new BlobStoreUnavailableException(
        store,
        message
            + " (is UNKEY_ASSETMANAGERD_S3_REGION right?"
            + named.map(region -> " The bucket is in " + region).orElse("")
            + ")",
        cause);
  }

  /**
   * Returns whether a failure from {@link #map} says that the server does not take such requests.
   */
  static boolean isUnsupported(IOException failure) {
    return hasStatus(failure, HttpURLConnection.HTTP_BAD_REQUEST)
        || hasStatus(failure, HttpURLConnection.HTTP_NOT_IMPLEMENTED);
  }

  /** Returns whether a failure from {@link #map} is a response with this status. */
  static boolean hasStatus(IOException failure, int status) {
    return failure.getCause() instanceof AwsServiceException answer
        && answer.statusCode() == status;
  }

  /**
   * Returns whether a failure from {@link #map} may be temporary: the server did not answer, or
   * reported a temporary error.
   */
  static boolean isSilence(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof AwsServiceException answer) {
        return isPassing(answer);
      }
    }
    return failure instanceof BlobStoreUnavailableException;
  }

  private static boolean isPassing(AwsServiceException answer) {
    return answer.statusCode() == HTTP_TOO_MANY_REQUESTS
        || (answer.statusCode() >= HTTP_SERVER_ERROR
            && answer.statusCode() != HttpURLConnection.HTTP_NOT_IMPLEMENTED);
  }

  /**
   * Whether the server is throttling. A 503 without an error code counts, because HEAD responses
   * have none.
   */
  static boolean isSlowDown(Throwable failure) {
    return failure instanceof AwsServiceException answer
        && (answer.statusCode() == HTTP_TOO_MANY_REQUESTS
            || (answer.statusCode() == HttpURLConnection.HTTP_UNAVAILABLE
                && (code(answer).isEmpty() || code(answer).startsWith("SlowDown"))));
  }

  static String code(AwsServiceException answer) {
    AwsErrorDetails details = answer.awsErrorDetails();
    String code = details == null ? null : details.errorCode();
    return code == null ? "" : code;
  }

  private IOException map(String what, AwsServiceException answer) {
    String code = code(answer);
    String message = what + ": HTTP " + answer.statusCode() + (code.isEmpty() ? "" : " " + code);
    if (code.equals("NoSuchBucket")) {
      return noBucket(answer);
    }
    if (code.equals("InvalidObjectState")) {
      return new IOException(
          store
              + ": "
              + message
              + ": the object is archived; restore it, and remove the lifecycle rule that archives blobs",
          answer);
    }
    if (code.equals("AuthorizationHeaderMalformed")) {
      return wrongRegion(message, answer);
    }
    return switch (answer.statusCode()) {
      case 404 -> {
        NoSuchFileException absent = new NoSuchFileException(what);
        absent.initCause(answer);
        yield absent;
      }
      case 401, 403 ->
          new BlobStoreUnavailableException(
              store, message + " (are key, secret, region and the bucket's policy right?)", answer);
      case 301, 307 -> wrongRegion(message, answer);
      default ->
          isPassing(answer)
              ? new BlobStoreUnavailableException(store, message, answer)
              : new IOException(store + ": " + message, answer);
    };
  }

  private static String reason(Throwable cause) {
    boolean ofTls = false;
    Throwable root = cause;
    for (Throwable next = cause; next != null; next = next.getCause()) {
      ofTls |= next instanceof CertificateException;
      root = next.getMessage() == null ? root : next;
    }
    if (ofTls) {
      return "the server's certificate is not trusted: "
          + root.getMessage()
          + " (is the host of UNKEY_ASSETMANAGERD_S3_ENDPOINT right? For your own authority, set ASSETMANAGERD_JAVA_OPTS=-Djavax.net.ssl.trustStore=FILE)";
    }
    String message =
        root instanceof UnknownHostException
            ? "unknown host " + root.getMessage()
            : String.valueOf(root.getMessage());
    return message.length() > MAX_REASON_CHARS
        ? message.substring(0, MAX_REASON_CHARS) + "…"
        : message;
  }
}
