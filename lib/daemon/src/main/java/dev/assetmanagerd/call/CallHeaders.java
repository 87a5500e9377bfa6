package dev.assetmanagerd.call;

import dev.assetmanagerd.call.CallScope.Freshness;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.text.DurationText;
import io.grpc.Metadata;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The checked request headers of a call.
 *
 * @param freshness how fresh a read must be
 * @param minIndex log index that a read must include
 * @param expectedChecksum checksum that an upload must have, 64 lower-case hexadecimal digits; may
 *     be empty
 * @param expectedSparseDigest the same for its sparse digest
 * @param idempotencyKey key for making the change at most once
 * @param stamp tells the attempts of this call from those of a refused call with the same key
 * @param sessionId session that new leases belong to
 * @param leaseTtl how long the caller wants to keep the leases of the call; zero has the same
 *     meaning as in {@code ttl_seconds} of a request
 * @param anyAge whether a {@code max_age_seconds} of 0 means zero instead of the configured age
 * @param isUse whether looking an asset up counts as its use
 * @param tenant for whom the caller acts
 * @param prepare headers of PrepareAssets
 */
public record CallHeaders(
    Freshness freshness,
    OptionalLong minIndex,
    String expectedChecksum,
    String expectedSparseDigest,
    Optional<String> idempotencyKey,
    OptionalLong stamp,
    Optional<String> sessionId,
    Optional<Duration> leaseTtl,
    boolean anyAge,
    boolean isUse,
    Tenant tenant,
    PrepareHeaders prepare) {
  /**
   * In requests: the log index that a read must include. In responses: the log index of a write.
   */
  public static final Metadata.Key<String> INDEX = header("assetmanager-index");

  /** {@code linearizable} or {@code stale; max-age=5s}. */
  static final Metadata.Key<String> CONSISTENCY = header("assetmanager-consistency");

  /** SHA-256 that the bytes of an upload must have. */
  static final Metadata.Key<String> CHECKSUM = header("assetmanager-checksum");

  private static final Metadata.Key<String> SPARSE_DIGEST = header("assetmanager-sparse-digest");

  /** Chosen by the client, and the same in all attempts at one change. */
  public static final Metadata.Key<String> IDEMPOTENCY_KEY = header("idempotency-key");

  /** Id of the session that new leases belong to. */
  public static final Metadata.Key<String> SESSION = header("assetmanager-session");

  /** How long to keep the leases of PrepareAssets, such as {@code 24h}. */
  public static final Metadata.Key<String> LEASE_TTL = header("assetmanager-lease-ttl");

  /** {@code true}: assets are garbage however lately they were used. */
  static final Metadata.Key<String> ANY_AGE = header("assetmanager-any-age");

  /** {@code false}: the caller only looks, so garbage collection does not keep the asset for it. */
  static final Metadata.Key<String> USE = header("assetmanager-use");

  /** In responses: {@code true} if this is the answer to an earlier call with the same key. */
  public static final Metadata.Key<String> REPLAYED = header("assetmanager-replayed");

  /** In responses: the leases that were kept, {@code asset1=lease1, asset2=lease2}. */
  public static final Metadata.Key<String> LEASES = header("assetmanager-leases");

  /** In responses of an agent without the cluster: seconds since it last heard from it. */
  public static final Metadata.Key<String> OFFLINE = header("assetmanager-offline");

  /** In responses: why a VM cannot boot the asset. */
  public static final Metadata.Key<String> WARNING = header("assetmanager-warning");

  /** In requests of an agent: the CLUSTER_ID that the node must have. */
  public static final Metadata.Key<String> CLUSTER = header("assetmanager-cluster");

  /** In requests of an agent: its HOST_ID. */
  public static final Metadata.Key<String> HOST = header("assetmanager-host");

  /** In an agent's AcquireAsset: the id for the lease, which its caller may have got already. */
  public static final Metadata.Key<String> LEASE_ID = header("assetmanager-lease-id");

  public static final String SESSION_NAME = "header Assetmanager-Session";
  public static final String LEASE_TTL_NAME = "header Assetmanager-Lease-Ttl";

  /** Longest key, in characters. */
  static final int MAX_KEY_CHARS = 128;

  private static final Pattern STALE = Pattern.compile("stale\\s*;\\s*max-age\\s*=\\s*(\\S+)");

  private static final Pattern INDEX_SYNTAX = Pattern.compile("\\d{1,18}");
  private static final Pattern KEY_SYNTAX = Pattern.compile("[!-~]{1," + MAX_KEY_CHARS + "}");

  private static Metadata.Key<String> header(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /** The values for a call without any of these headers. */
  public static CallHeaders none() {
    return of(new Metadata());
  }

  /** Throws {@code INVALID_ARGUMENT} if a header is malformed. */
  public static CallHeaders of(Metadata headers) {
    OptionalLong minIndex = number("header Assetmanager-Index", "a log index", headers.get(INDEX));
    CallHeaders read =
        new CallHeaders(
            freshness(headers.get(CONSISTENCY), minIndex.isPresent()),
            minIndex,
            digest("header Assetmanager-Checksum", headers.get(CHECKSUM)),
            digest("header Assetmanager-Sparse-Digest", headers.get(SPARSE_DIGEST)),
            Optional.ofNullable(headers.get(IDEMPOTENCY_KEY)).map(CallHeaders::key),
            number("header Assetmanager-Stamp", "a stamp", headers.get(CallFailure.STAMP)),
            Optional.ofNullable(headers.get(SESSION))
                .map(id -> FieldChecks.id(SESSION_NAME, id.trim())),
            Optional.ofNullable(headers.get(LEASE_TTL)).map(CallHeaders::ttl),
            flag("header Assetmanager-Any-Age", headers.get(ANY_AGE), false),
            flag("header Assetmanager-Use", headers.get(USE), true),
            Tenant.of(headers),
            PrepareHeaders.of(headers));
    if (read.sessionId().isPresent() && read.leaseTtl().isPresent()) {
      throw ApiErrors.invalid(
          LEASE_TTL_NAME,
          "must not be given together with Assetmanager-Session: leases of a session live as long"
              + " as the session");
    }
    return read;
  }

  private static boolean flag(String field, @Nullable String value, boolean otherwise) {
    if (value != null && !value.trim().matches("(?i)true|false")) {
      throw ApiErrors.invalid(field, value, "must be true or false");
    }
    return value == null ? otherwise : Boolean.parseBoolean(value.trim());
  }

  private static String digest(String field, @Nullable String value) {
    return value == null ? "" : FieldChecks.optionalChecksum(field, value);
  }

  private static OptionalLong number(String field, String what, @Nullable String value) {
    if (value == null) {
      return OptionalLong.empty();
    }
    String text = value.trim();
    if (!INDEX_SYNTAX.matcher(text).matches()) {
      throw ApiErrors.invalid(field, value, "must be " + what + ": digits only, at most 18");
    }
    return OptionalLong.of(Long.parseLong(text));
  }

  private static String key(String value) {
    String key = value.trim();
    if (!KEY_SYNTAX.matcher(key).matches()) {
      throw ApiErrors.invalid(
          "header Idempotency-Key",
          value,
          "must be 1 to " + MAX_KEY_CHARS + " visible ASCII characters");
    }
    return key;
  }

  private static Duration ttl(String value) {
    Duration ttl =
        duration(value.trim())
            .filter(duration -> duration.toMillis() % 1000 == 0)
            .orElseThrow(() ->
                ApiErrors.invalid(
                    LEASE_TTL_NAME,
                    value,
                    "must be whole seconds, such as \"90s\" or \"24h\" (units ms, s, m, h, d)"));
    FieldChecks.seconds(LEASE_TTL_NAME, ttl.toSeconds());
    return ttl;
  }

  private static Freshness freshness(@Nullable String value, boolean withIndex) {
    if (value == null) {
      // If the caller names the index that the read must include, the leader need not be asked.
      return withIndex ? new Freshness.Local() : new Freshness.Linearizable(false);
    }
    String text = value.trim();
    if (text.equals("linearizable")) {
      return new Freshness.Linearizable(true);
    }
    Matcher stale = STALE.matcher(text);
    Optional<Duration> maxAge = stale.matches() ? duration(stale.group(1)) : Optional.empty();
    return new Freshness.Stale(
        maxAge.orElseThrow(() ->
            ApiErrors.invalid(
                "header Assetmanager-Consistency",
                value,
                "must be \"linearizable\" or \"stale; max-age=5s\" (units ms, s, m, h, d)")));
  }

  private static Optional<Duration> duration(String text) {
    try {
      return Optional.of(DurationText.parse(text));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
