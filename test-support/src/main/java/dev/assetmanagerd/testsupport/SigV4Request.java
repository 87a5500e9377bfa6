package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** A request with AWS Signature Version 4. The SDK would end up on the class path of S3Mock. */
final class SigV4Request {
  private static final int IO_LIMIT_MILLIS = 60_000;
  private static final String HEADERS = "content-type;host;x-amz-content-sha256;x-amz-date";
  private static final String TYPE = "application/octet-stream";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  private SigV4Request() {}

  static void put(URI url, byte[] body) throws IOException {
    var _ = send("PUT", url, body);
  }

  static byte[] get(URI url) throws IOException {
    return send("GET", url, new byte[0]);
  }

  private static byte[] send(String method, URI url, byte[] body) throws IOException {
    HttpURLConnection request = (HttpURLConnection) url.toURL().openConnection();
    request.setRequestMethod(method);
    request.setConnectTimeout(IO_LIMIT_MILLIS);
    request.setReadTimeout(IO_LIMIT_MILLIS);
    try {
      sign(request, url, sha256(body));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    if (method.equals("PUT")) {
      request.setDoOutput(true);
      request.getOutputStream().write(body);
    }
    try (InputStream answer = request.getInputStream()) {
      return answer.readAllBytes();
    }
  }

  private static void sign(HttpURLConnection request, URI url, String digest)
      throws GeneralSecurityException {
    String time = TIME.format(Instant.now());
    String scope = time.substring(0, 8) + "/us-east-1/s3/aws4_request";
    String canonical =
        String.join(
            "\n",
            request.getRequestMethod(),
            url.getRawPath(),
            "",
            "content-type:" + TYPE,
            "host:" + url.getAuthority(),
            "x-amz-content-sha256:" + digest,
            "x-amz-date:" + time,
            "",
            HEADERS,
            digest);
    byte[] key = ("AWS4" + S3Server.SECRET).getBytes(UTF_8);
    for (String step : scope.split("/", -1)) {
      key = hmac(key, step);
    }
    byte[] signature =
        hmac(
            key,
            String.join("\n", "AWS4-HMAC-SHA256", time, scope, sha256(canonical.getBytes(UTF_8))));
    request.setRequestProperty("content-type", TYPE);
    request.setRequestProperty("x-amz-content-sha256", digest);
    request.setRequestProperty("x-amz-date", time);
    request.setRequestProperty(
        "authorization",
        "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s"
            .formatted(S3Server.KEY, scope, HEADERS, HexFormat.of().formatHex(signature)));
  }

  private static String sha256(byte[] bytes) throws GeneralSecurityException {
    return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
  }

  private static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
    Mac mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(key, "HmacSHA256"));
    return mac.doFinal(text.getBytes(UTF_8));
  }
}
