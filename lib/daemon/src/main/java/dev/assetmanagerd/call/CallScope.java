package dev.assetmanagerd.call;

import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.model.AccessScope;
import io.grpc.Context;
import io.grpc.Metadata;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The context of one call: its request headers, its caller, and the values for its response
 * headers. Thread-safe.
 */
public final class CallScope {
  /** The freshness that a caller requires of a read. */
  public sealed interface Freshness {
    /** Includes every write that was acknowledged before the call. */
    record Linearizable(boolean asked) implements Freshness {}

    /** This node's state, if it is not older than {@code maxAge}. */
    record Stale(Duration maxAge) implements Freshness {}

    /** This node's state. The caller names the log index that it must include. */
    record Local() implements Freshness {}
  }

  private static final Context.Key<CallScope> KEY = Context.key("assetmanagerd-call-scope");
  private static final long NO_INDEX = -1;

  private final CallHeaders headers;
  private final String method;
  private final @Nullable SocketAddress caller;
  private final @Nullable Origin origin;
  private final AtomicLong writeIndex = new AtomicLong(NO_INDEX);
  private volatile @Nullable CallIdempotencyKey onceKey;
  private volatile String keySuffix = "";
  private volatile @Nullable ToLongFunction<String> stamps;
  private volatile OptionalLong stamp = OptionalLong.empty();
  private volatile boolean carriedOut;
  private volatile Consumer<Command.Builder> completion = command -> {};
  private volatile @Nullable String warning;
  private volatile boolean replayed;
  private volatile @Nullable Duration offlineAge;
  private volatile Map<String, String> keptLeases = Map.of();

  @GuardedBy("this")
  private @Nullable String step;

  @GuardedBy("this")
  private Supplier<Duration> timeLeft = () -> Duration.ZERO;

  /**
   * Creates the scope of a call. Must run on the thread of the call, because it looks up the caller
   * there.
   *
   * @param method service and method, without the package: {@code Service/Method}
   * @param caller address of the caller; null if unknown
   */
  public CallScope(CallHeaders headers, String method, @Nullable SocketAddress caller) {
    this(headers, method, caller, originOf(method));
  }

  private static Origin originOf(String method) {
    Origin.Builder origin =
        Origin.newBuilder()
            .setCaller(Caller.current().name())
            .setMethod(method)
            .setHost(CallingHost.current().name())
            .setConfined(CallingHost.current().confined());
    Caller.current().scope().ifPresent(scope -> origin.setScope(scope.message()));
    return origin.build();
  }

  private CallScope(
      CallHeaders headers, String method, @Nullable SocketAddress caller, @Nullable Origin origin) {
    this.headers = headers;
    this.method = method;
    this.caller = caller;
    this.origin = origin;
  }

  /** The scope for changes that this node makes by itself. */
  public static CallScope ofThisNode() {
    return new CallScope(CallHeaders.none(), "", null, null);
  }

  /**
   * The scope of a job that finishes a caller's request later.
   *
   * @param origin of that request; null if the node acts by itself
   * @param completion adds to the command that does what was asked for
   */
  public static CallScope ofJob(@Nullable Origin origin, Consumer<Command.Builder> completion) {
    CallScope scope = new CallScope(CallHeaders.none(), "", null, origin);
    scope.completion = completion;
    return scope;
  }

  /** Gives the asset that this call registers a metadata.json, unless that is empty. */
  public void registersWith(ByteString metadata) {
    if (!metadata.isEmpty()) {
      Consumer<Command.Builder> before = completion;
      completion =
          before.andThen(
              command -> command.getRegisterAssetBuilder().getBuiltBuilder().setMetadata(metadata));
    }
  }

  /** The scope of the call that the current thread serves. */
  public static CallScope current() {
    CallScope scope = KEY.get();
    if (scope == null) {
      throw new IllegalStateException("the service was bound without its interceptor");
    }
    return scope;
  }

  Context attachTo(Context context) {
    return context.withValue(KEY, this);
  }

  public Freshness freshness() {
    return headers.freshness();
  }

  /** How old the knowledge may be from which an agent answers without the cluster. */
  public Duration maxOfflineAge() {
    if (headers.minIndex().isPresent()) {
      return Duration.ZERO;
    }
    if (headers.freshness() instanceof Freshness.Stale stale) {
      return stale.maxAge();
    }
    return headers.freshness().equals(new Freshness.Linearizable(true))
        ? Duration.ZERO
        : Await.FOREVER;
  }

  /** Whether the caller has said nothing about the age of what it reads. */
  public boolean hasDefaultConsistency() {
    return headers.minIndex().isEmpty()
        && headers.freshness().equals(new Freshness.Linearizable(false));
  }

  /** Marks the answer as given without the cluster. Returns false if it was marked already. */
  public boolean answersOffline(Duration age) {
    boolean first = offlineAge == null;
    offlineAge = age;
    return first;
  }

  /** The log index that reads must include. */
  public OptionalLong minIndex() {
    return headers.minIndex();
  }

  /** The checksum that an upload must have, 64 lower-case hexadecimal digits; may be empty. */
  public String expectedChecksum() {
    return headers.expectedChecksum();
  }

  /** Like {@link #expectedChecksum}. It is only compared, never recorded. */
  public String expectedSparseDigest() {
    return headers.expectedSparseDigest();
  }

  /** The session that new leases of this call belong to. */
  public Optional<String> sessionId() {
    return headers.sessionId();
  }

  /** How long the caller wants to keep the leases of this call; zero: as long as possible. */
  public Optional<Duration> leaseTtl() {
    return headers.leaseTtl();
  }

  /** Whether the caller of PrepareAssets wants to keep leases. */
  public boolean wantsLeases() {
    return leaseTtl().isPresent() || sessionId().isPresent();
  }

  public Tenant tenant() {
    return headers.tenant();
  }

  /** Whether the caller is limited to an access scope. */
  public boolean isScoped() {
    return origin != null && origin.hasScope();
  }

  /** The headers of PrepareAssets. */
  public PrepareHeaders prepare() {
    return headers.prepare();
  }

  /** The address of the caller; null if unknown. */
  public @Nullable SocketAddress caller() {
    return caller;
  }

  /** Whether the call is one of those that manage a VM by its name. */
  public boolean isOfVmService() {
    return method.startsWith("VmService/");
  }

  /** The name of the caller; empty for changes that this node makes by itself. */
  public String callerName() {
    return origin == null ? "" : origin.getCaller();
  }

  /**
   * The caller's key for making the change at most once. Each access scope has keys of its own, so
   * that its callers can neither replay nor block the calls of others.
   */
  public Optional<String> idempotencyKey() {
    if (origin == null || !origin.hasScope()) {
      return headers.idempotencyKey();
    }
    String prefix = new AccessScope(origin.getScope()).toString();
    return headers
        .idempotencyKey()
        .map(key -> Hashing.sha256().hashString(prefix + key, StandardCharsets.UTF_8).toString());
  }

  /** The stamp that the caller has sent with its key. */
  public OptionalLong givenStamp() {
    return headers.stamp();
  }

  /**
   * Gives this call's {@linkplain #keyed(Command.Builder) keyed} commands a stamp.
   *
   * @param stamps is asked once, with the key of the first command
   */
  public void stampWith(ToLongFunction<String> stamps) {
    this.stamps = stamps;
  }

  /** The caller's key with the fingerprint of its request. Call {@link #asksFor} first. */
  public Optional<IdempotencyKey> requestKey() {
    return idempotencyKey()
        .map(_ -> Objects.requireNonNull(onceKey, "asksFor must be called first").withSuffix(""));
  }

  /**
   * The key and stamp of this keyed call's latest or only command. Before {@link #asksFor}, its
   * fingerprint matches no request.
   */
  public IdempotencyKey stampedKey() {
    IdempotencyKey.Builder key =
        Objects.requireNonNullElseGet(
            onceKey, () -> CallIdempotencyKey.of(idempotencyKey().orElseThrow(), "", headers))
            .withSuffix(keySuffix)
            .toBuilder();
    ToLongFunction<String> source = stamps;
    if (stamp.isEmpty() && source != null) {
      stamp = OptionalLong.of(source.applyAsLong(key.getKey()));
    }
    stamp.ifPresent(key::setStamp);
    return key.build();
  }

  /** Records that a keyed command has taken effect, so that a later failure is no refusal. */
  public void carriedOut() {
    carriedOut = true;
  }

  /** Whether this attempt knows that it, or an earlier one, has taken effect. */
  public boolean wasCarriedOut() {
    return carriedOut || replayed;
  }

  /**
   * Sets the content of the request, which the idempotency key is then tied to: the message of a
   * unary call, or messages that identify a stream. Call this before {@link
   * #keyed(Command.Builder)}.
   */
  public void asksFor(Message... request) {
    idempotencyKey()
        .ifPresent(key -> onceKey = CallIdempotencyKey.of(key, method, headers, request));
  }

  /**
   * Adds the caller and the method to a command, for the audit trail, and returns the command. Use
   * it only for the command that does what the caller asked for, not for intermediate steps.
   */
  public Command.Builder withOrigin(Command.Builder command) {
    return origin == null ? command : command.setOrigin(origin);
  }

  /**
   * Calls {@link #withOrigin}, adds the call's idempotency key if there is one, and returns the
   * command.
   */
  public Command.Builder keyed(Command.Builder command) {
    return keyed(command, "");
  }

  /**
   * Does the same as {@link #keyed(Command.Builder)} for one of several commands of a call. If a
   * repeated call makes the same commands with the same numbers, it gets the same outcomes.
   *
   * @param number number of the command within the call
   */
  public Command.Builder keyed(Command.Builder command, int number) {
    return keyed(command, "/" + number);
  }

  private Command.Builder keyed(Command.Builder command, String suffix) {
    completion.accept(withOrigin(command));
    keySuffix = suffix;
    return requestKey().isEmpty() ? command : command.setIdempotency(stampedKey());
  }

  /** Records the log index that the answer is based on, for the response header. */
  public void wrote(long index) {
    writeIndex.accumulateAndGet(index, Math::max);
  }

  public OptionalLong writeIndex() {
    long index = writeIndex.get();
    return index == NO_INDEX ? OptionalLong.empty() : OptionalLong.of(index);
  }

  /** Records that this is the answer to an earlier call with the same key. */
  public void replayed() {
    replayed = true;
  }

  /**
   * Records the leases that the caller keeps, for the response header.
   *
   * @param leases ids of leases by ids of assets, in the order of the header
   */
  public void keeps(Map<String, String> leases) {
    keptLeases = leases;
  }

  /**
   * Begins work that goes on for the next call if this caller cannot wait for it.
   *
   * @param step a sentence, without a full stop
   */
  public void doing(String step) {
    doing(step, () -> Duration.ZERO);
  }

  /**
   * Like {@link #doing(String)}.
   *
   * @param timeLeft estimates the rest of the work, or is zero if it cannot; must not block
   */
  public synchronized void doing(String step, Supplier<Duration> timeLeft) {
    this.timeLeft = timeLeft;
    this.step = step;
  }

  /** Ends that work. Unless the call was answered already, its caller now gets the real result. */
  public synchronized void done() {
    step = null;
  }

  synchronized void ifDoing(BiConsumer<String, Duration> action) {
    if (step != null) {
      action.accept(step, timeLeft.get());
    }
  }

  /** Whether a {@code max_age_seconds} of 0 means zero instead of the configured age. */
  public boolean anyAge() {
    return headers.anyAge();
  }

  /** Whether looking an asset up counts as its use. */
  public boolean isUse() {
    return headers.isUse();
  }

  /** Sets a warning for the caller, in ASCII. */
  public void warn(String text) {
    warning = text.replaceAll("[^ -~]", "?"); // it becomes a header
  }

  /** Sets the response headers. */
  void addTo(Metadata response) {
    writeIndex().ifPresent(index -> response.put(CallHeaders.INDEX, Long.toString(index)));
    Duration age = offlineAge;
    if (age != null) {
      response.put(CallHeaders.OFFLINE, Long.toString(age.toSeconds()));
    }
    Optional.ofNullable(warning).ifPresent(text -> response.put(CallHeaders.WARNING, text));
    if (replayed) {
      response.put(CallHeaders.REPLAYED, "true");
    }
    if (!keptLeases.isEmpty()) {
      response.put(
          CallHeaders.LEASES,
          keptLeases.entrySet().stream()
              .map(lease -> lease.getKey() + "=" + lease.getValue())
              .collect(Collectors.joining(", ")));
    }
  }
}
