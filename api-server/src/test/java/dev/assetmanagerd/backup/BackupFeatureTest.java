package dev.assetmanagerd.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.AnonymousCaller;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.Backup.State;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RaiseFormatLevel;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.leader.LeadershipListener;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.model.AuditQuery;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.NonBlobFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.bounded.TimeLimitedDirectory;
import dev.assetmanagerd.storage.bounded.TimeLimitedIoRunner;
import dev.assetmanagerd.storage.s3.S3Checksums;
import dev.assetmanagerd.storage.s3.S3Credentials;
import dev.assetmanagerd.storage.s3.S3Encryption;
import dev.assetmanagerd.storage.s3.S3Fallbacks;
import dev.assetmanagerd.storage.s3.S3Files;
import dev.assetmanagerd.storage.s3.S3Options;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.vm.recovery.DeletionRights;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Backups of a real registry in real directories and buckets. */
@Tag("slow")
class BackupFeatureTest {
  private static final int KEEP = 2;

  /** Never closed, so that no other test gets the node's port. */
  private static final FreePorts PORTS = new FreePorts();

  @TempDir Path root;

  private final CompletableFuture<Long> term = new CompletableFuture<>();

  /** How many seconds the jobs' wall clock is ahead. The registry uses the machine's clock. */
  private final AtomicLong ahead = new AtomicLong();

  private Executor makers = Runnable::run;

  /** The context of the parts that were made last. */
  private TestContext context;

  private RaftNode node;
  private Path kept;

  @BeforeEach
  void start() throws Exception {

    kept = Files.createDirectory(root.resolve("kept"));
    node = begin(root.resolve("data"));
    var raised =
        node.propose(
                Command.newBuilder()
                    .setRaiseFormatLevel(
                        RaiseFormatLevel.newBuilder().setLevel(FormatLevels.HIGHEST))
                    .build(),
                Deadline.after(20, TimeUnit.SECONDS))
            .get(30, TimeUnit.SECONDS);
    assertThat(raised.outcome().hasFormatLevelRaised()).isTrue();
  }

  private RaftNode begin(Path data) throws Exception {
    PeerSpec self = new PeerSpec("n1", "127.0.0.1:" + PORTS.next(), "127.0.0.1:1");
    return RaftNode.start(
        new RaftNodeOptions(
            "n1",
            "testing",
            List.of(self),
            "127.0.0.1",
            data,
            Duration.ofSeconds(30),
            Duration.ofSeconds(60), // a leader that pauses for longer steps down
            100_000,
            "test"),
        nobody(),
        new LeadershipListener() {
          @Override
          public void onLeaderReady(long newTerm) {
            term.complete(newTerm);
          }

          @Override
          public void onLeadershipLost() {}
        },
        new Scheduler());
  }

  private static PeerLink nobody() {
    return (PeerLink)
        Proxy.newProxyInstance(
            PeerLink.class.getClassLoader(),
            new Class<?>[] {PeerLink.class},
            (proxy, method, arguments) ->
                CompletableFuture.failedFuture(new IllegalStateException("alone")));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void verifiedBackupsAreKept() throws Exception {
    Parts parts = parts(directory(kept), "");
    Backup made = parts.maker.makeIn(parts.place, leading());
    assertThat(made.getState()).isEqualTo(State.STATE_COMPLETE);
    Path file = Path.of(made.getLocation().substring("file://".length()));
    assertThat(file).hasParent(kept).hasSize(made.getSizeBytes());
    assertThat(known()).containsExactly(made);
    assertThat(context.metric("assetmanager_backup_duration")).isOne();
    assertThat(context.metric("assetmanager_backup_last_size_bytes"))
        .isEqualTo(made.getSizeBytes());
    assertThat(root.resolve("work")).as("temporary files are deleted").isEmptyDirectory();
    try (InputStream in = Files.newInputStream(file)) {
      UnpackedBackup read = BackupReader.read(in, Files.createDirectory(root.resolve("look")));
      assertThat(read.manifest().id()).isEqualTo(made.getId());
      assertThat(read.manifest().stateHash()).isEqualTo(made.getStateHash());
    }
  }

  @Test
  @ExtendWith(AnonymousCaller.class)
  void theAuditTrailNamesCallersButNotTheSchedule() throws Exception {
    Parts parts = parts(directory(kept), "");
    long leading = leading();
    parts.maker.makeIn(parts.place, leading);
    BackupCatalog.withOrigin(
            "BackupService/CreateBackup", () -> parts.maker.makeIn(parts.place, leading))
        .run();

    String id = known().get(1).getId();
    AuditQuery all = new AuditQuery(null, null, null, null, null, null, 10);
    assertThat(node.query(view -> view.auditEvents(all)).events())
        .extracting(entry -> entry.event().getMethod() + " " + entry.event().getAction())
        .containsExactly(
            "BackupService/CreateBackup complete_backup",
            "BackupService/CreateBackup begin_backup");
    assertThat(node.query(view -> view.auditEvents(all)).events())
        .allSatisfy(entry -> assertThat(entry.event().getIdsList()).containsExactly(id));
  }

  @Test
  void backupsDamagedInTheirPlaceAreDeletedAndForgotten() throws Exception {
    Parts parts = parts(new BackupDestination(new FlippingPlace(directory(kept))), "");
    assertThatThrownBy(() -> parts.maker.makeIn(parts.place, leading()))
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageContaining("the backup is damaged");
    assertThat(known()).isEmpty();
    assertThat(kept).isEmptyDirectory();
    assertThat(context.metric("assetmanager_backup_failures")).isOne();
    assertThat(context.metric("assetmanager_backup_duration")).isZero();
  }

  @Test
  void missingPlacesAreReportedBeforeABackupBegins() throws Exception {
    Parts parts = parts(directory(root.resolve("missing")), "");
    assertThatThrownBy(() -> parts.maker.makeIn(parts.place, leading()))
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageContaining("missing");
    assertThat(known()).isEmpty();
  }

  @Test
  void theLeaderMakesBackupsOnScheduleAndKeepsTheConfiguredNumber() throws Exception {
    Parts parts = parts(directory(kept), "");
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < KEEP + 2; i++) {
      ahead.set(3600);
      runJobs(parts);
      List<Backup> known = known();
      ids.add(known.getLast().getId());
      ahead.set(0);
      runJobs(parts); // no backup is due yet
    }
    assertThat(ids).as("a new backup each time").doesNotHaveDuplicates();
    assertThat(known())
        .extracting(Backup::getId)
        .containsExactlyElementsOf(ids.subList(ids.size() - KEEP, ids.size()));
    try (Stream<Path> files = Files.list(kept)) {
      assertThat(files).as("files").hasSize(KEEP);
    }
    assertThat(context.metric("assetmanager_backup_files_missing")).isZero();
    try (Stream<Path> files = Files.list(kept)) {
      Files.delete(files.findFirst().orElseThrow());
    }
    List<String> said = saidInTwoLooks(BackupRetention.class, parts);
    assertThat(context.metric("assetmanager_backup_files_missing")).as("missing files").isOne();
    assertThat(said).as("logged once").hasSize(1);
  }

  @Test
  void requestedBackupsAreKeptForTheirTimeAndNeitherDisplaceNorPostponeScheduledOnes()
      throws Exception {
    Parts parts = parts(directory(kept), "");
    Backup wanted = parts.maker.makeOnRequest(parts.place, leading(), Duration.ofDays(30));
    runJobs(parts);
    Backup scheduled = known().get(1);
    List<Backup> requested = new ArrayList<>();
    for (int i = 0; i <= KEEP; i++) {
      requested.add(parts.maker.makeOnRequest(parts.place, leading(), Duration.ZERO));
    }

    parts.retention.run(leading(), () -> true);
    assertThat(known()).containsExactly(wanted, scheduled, requested.get(1), requested.get(2));

    ahead.set(Duration.ofDays(31).toSeconds());
    parts.retention.run(leading(), () -> true);
    assertThat(known()).containsExactly(scheduled, requested.get(1), requested.get(2));
  }

  private List<String> saidInTwoLooks(Class<?> by, Parts parts) throws Exception {
    Logger logger = (Logger) LoggerFactory.getLogger(by);
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger.addAppender(log);
    try {
      runJobs(parts);
      runJobs(parts);
    } finally {
      logger.detachAppender(log);
    }
    return log.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
  }

  @Test
  void failedBackupsAreCountedAndRetriedAfterAPause() throws Exception {
    var making = new AtomicBoolean();
    makers =
        task -> {
          making.set(true);
          task.run();
          making.set(false);
        };
    NonBlobFiles whole = directory(kept).files();
    NonBlobFiles broken =
        (NonBlobFiles)
            Proxy.newProxyInstance(
                NonBlobFiles.class.getClassLoader(),
                new Class<?>[] {NonBlobFiles.class},
                (proxy, method, arguments) -> {
                  if (making.get()) {
                    throw new NoClassDefFoundError("a/class/of/ours");
                  }
                  return method.invoke(whole, arguments);
                });
    Parts parts = parts(new BackupDestination(broken), "");
    runJobs(parts);
    assertThat(context.metric("assetmanager_backup_failures")).isOne();
    runJobs(parts);
    assertThat(context.metric("assetmanager_backup_failures")).as("no retry at once").isOne();
  }

  @Test
  void unfinishedBackupsOfACrashedLeaderAreDroppedWithTheirFiles() throws Exception {
    Parts parts = parts(directory(kept), "");
    Backup begun =
        parts.registry.begin(
            parts.place.location("left-{id}.tar.gz"), Duration.ZERO, OptionalLong.empty());
    Path left = Path.of(begun.getLocation().substring("file://".length()));
    Files.writeString(left, "half of it");
    Files.writeString(left.resolveSibling("." + left.getFileName() + ".partial"), "the rest");
    runJobs(parts);
    assertThat(known()).extracting(Backup::getId).doesNotContain(begun.getId());
    assertThat(left).doesNotExist();
    assertThat(left.resolveSibling("." + left.getFileName() + ".partial")).doesNotExist();
  }

  @Test
  void backupsFromBeforeARestoreCountButKeepTheirFiles() throws Exception {
    Parts before = parts(directory(kept), "");
    Backup old = before.maker.makeIn(before.place, leading());
    Path file = Path.of(old.getLocation().substring("file://".length()));
    Parts after = parts(directory(kept), "restored-1");
    runJobs(after);
    assertThat(known())
        .as("the old and the new backup are as many as to keep")
        .hasSize(2)
        .contains(old);
    ahead.set(3600);
    runJobs(after);
    assertThat(known()).hasSize(KEEP).extracting(Backup::getLineage).containsOnly("restored-1");
    assertThat(file).as("the old cluster may still use it").exists();
  }

  @Test
  void surplusBackupsFromBeforeARestoreAreForgottenEvenWithoutAPlace() throws Exception {
    Parts before = parts(directory(kept), "");
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < KEEP + 1; i++) {
      ids.add(before.maker.makeIn(before.place, leading()).getId());
    }
    BackupCatalog registry = new BackupCatalog(new TestContext(node).node.registry(), "restored-1");
    new BackupRetention(
            settings("restored-1"),
            Clock.systemUTC(),
            Optional.empty(),
            registry,
            before.maker,
            () -> new DeletionRights(true, false, true),
            context.node.meters())
        .run(leading(), () -> true);
    assertThat(known())
        .extracting(Backup::getId)
        .containsExactlyElementsOf(ids.subList(1, ids.size()));
    try (Stream<Path> files = Files.list(kept)) {
      assertThat(files).as("files").hasSize(KEEP + 1);
    }
  }

  @Test
  void filesOfBackupsThatTheNextLeaderHasDroppedAreDeleted() throws Exception {
    BackupCatalog registry = new BackupCatalog(new TestContext(node).node.registry(), "");
    BackupDestination late =
        new BackupDestination(
            new ForwardingPlace(directory(kept)) {
              @Override
              public void put(Path file, String name, Sha256 digest, long sizeBytes)
                  throws IOException {
                String id = known().getFirst().getId();
                registry.forget(id, false);
                registry.forget(id, true);
                super.put(file, name, digest, sizeBytes);
              }
            });
    Parts parts = parts(late, "");
    assertThatThrownBy(() -> parts.maker.makeIn(late, leading()))
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageContaining("no backup has the id");
    assertThat(kept).isEmptyDirectory();
  }

  @Test
  void errorsNameTheFullFileSystem() throws Exception {
    BackupDestination full =
        new BackupDestination(
            new ForwardingPlace(directory(kept)) {
              @Override
              public void put(Path file, String name, Sha256 digest, long sizeBytes)
                  throws IOException {
                Files.write(Path.of("/dev/full"), Files.readAllBytes(file));
              }
            });
    Parts parts = parts(full, "");
    assertThatThrownBy(() -> parts.maker.makeIn(full, leading()))
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageStartingWith("RESOURCE_EXHAUSTED: no space left for file://" + kept);
  }

  @Test
  void existingBackupsAreManagedWhileANewOneHangs() throws Exception {
    Parts good = parts(directory(kept), "");
    Backup first = good.maker.makeIn(good.place, leading());
    SilentPlace silent = new SilentPlace(good.place);
    ExecutorService maker = Executors.newSingleThreadExecutor();
    makers = maker;
    Parts parts = parts(new BackupDestination(silent), "");
    ahead.set(3600);
    try {
      runJobs(parts);
      assertThat(silent.asked.await(20, TimeUnit.SECONDS)).as("a backup is being made").isTrue();
      parts.registry.forget(first.getId(), false);
      parts.retention.run(leading(), () -> true);

      assertThat(parts.maker.makingFor()).isPositive();
      assertThat(known())
          .as("backups being forgotten wait for the place, but protect no blobs")
          .extracting(Backup::getState)
          .containsExactly(State.STATE_FORGETTING, State.STATE_PENDING);
    } finally {
      silent.answers.countDown();
      maker.shutdown();
      assertThat(maker.awaitTermination(20, TimeUnit.SECONDS)).isTrue();
    }
    assertThat(parts.maker.makingFor()).isZero();
    parts.retention.run(leading(), () -> true);
    assertThat(known()).extracting(Backup::getState).containsExactly(State.STATE_COMPLETE);
  }

  @Test
  void streamedBackupsAreRememberedForTheirTimeAndDroppedOnFailure() throws Exception {
    Parts parts = parts(directory(kept), "");
    parts.maker.hand(
        Duration.ofHours(1),
        (begun, copy) -> assertThat(copy.manifest().id()).isEqualTo(begun.getId()));
    assertThat(known()).extracting(Backup::getState).containsExactly(State.STATE_PENDING);
    assertThatThrownBy(() ->
            parts.maker.hand(
                Duration.ofHours(1),
                (begun, copy) -> {
                  throw new IOException("the client gave up");
                }))
        .hasMessageContaining("the client gave up");
    assertThat(known()).hasSize(1);
  }

  @Test
  void backupsCanBeStoredInABucket() throws Exception {
    S3Server server = S3Server.shared();
    try (BackupDestination place =
        new BackupDestination(
            new S3Files(
                new S3Options(
                    server.newBucket(),
                    "us-east-1",
                    Optional.of(server.endpoint()),
                    true,
                    "backups/of/this/",
                    new S3Credentials.Key("key", "secret"),
                    S3Checksums.WHEN_SUPPORTED,
                    true,
                    S3Options.MIN_PART_BYTES,
                    2,
                    Duration.ofSeconds(20),
                    10_000_000,
                    root.resolve("spool"),
                    "n1",
                    S3Encryption.OF_BUCKET,
                    S3Fallbacks.ALL,
                    Optional.empty())))) {
      Parts parts = parts(place, "");
      Backup made = parts.maker.makeIn(place, leading());
      assertThat(made.getLocation()).startsWith("s3://").endsWith(made.getId() + ".tar.gz");
      assertThat(place.size(made.getLocation())).hasValue(made.getSizeBytes());
      try (InputStream in = place.open(made.getLocation())) {
        var read = BackupReader.read(in, Files.createDirectory(root.resolve("look")));
        assertThat(read.manifest().stateHash()).isEqualTo(made.getStateHash());
      }
      ahead.set(3600);
      runJobs(parts);
      runJobs(parts);
      assertThat(known()).hasSize(KEEP);
      assertThat(place.size(made.getLocation())).as("the oldest is deleted").isEmpty();
      assertThatThrownBy(() -> place.open("s3://another/bucket"))
          .hasMessageContaining("is not in the configured place");
    }
  }

  /** A place that passes all calls on to another one. */
  private static class ForwardingPlace implements NonBlobFiles {
    private final NonBlobFiles place;

    ForwardingPlace(BackupDestination place) {
      this.place = place.files();
    }

    @Override
    public String url() {
      return place.url();
    }

    @Override
    public void check() throws IOException {
      place.check();
    }

    @Override
    public boolean isSilence(IOException failure) {
      return place.isSilence(failure);
    }

    @Override
    public int hanging() {
      return place.hanging();
    }

    @Override
    public void put(Path file, String name, Sha256 digest, long sizeBytes) throws IOException {
      place.put(file, name, digest, sizeBytes);
    }

    @Override
    public InputStream open(String name) throws IOException {
      return place.open(name);
    }

    @Override
    public OptionalLong size(String name) throws IOException {
      return place.size(name);
    }

    @Override
    public void delete(String name) throws IOException {
      place.delete(name);
    }

    @Override
    public void close() {
      place.close();
    }
  }

  /** A directory on a disk that corrupts files. */
  private static final class FlippingPlace extends ForwardingPlace {
    FlippingPlace(BackupDestination place) {
      super(place);
    }

    @Override
    public void put(Path file, String name, Sha256 digest, long sizeBytes) throws IOException {
      super.put(file, name, digest, sizeBytes);
      try (RandomAccessFile stored =
          new RandomAccessFile(url().substring("file://".length()) + name, "rw")) {
        stored.seek(sizeBytes / 2);
        int b = stored.read();
        stored.seek(sizeBytes / 2);
        stored.write(b ^ 1);
      }
    }
  }

  /** Blocks while it stores a file, and answers no other call meanwhile. */
  private static final class SilentPlace extends ForwardingPlace {
    private final CountDownLatch asked = new CountDownLatch(1);
    private final CountDownLatch answers = new CountDownLatch(1);

    SilentPlace(BackupDestination place) {
      super(place);
    }

    @Override
    public void put(Path file, String name, Sha256 digest, long sizeBytes) throws IOException {
      asked.countDown();
      try {
        assertThat(answers.await(60, TimeUnit.SECONDS)).isTrue();
      } catch (InterruptedException e) {
        throw new IOException(e);
      }
      super.put(file, name, digest, sizeBytes);
    }

    @Override
    public void delete(String name) throws IOException {
      requireAnswer();
      super.delete(name);
    }

    @Override
    public OptionalLong size(String name) throws IOException {
      requireAnswer();
      return super.size(name);
    }

    private void requireAnswer() throws IOException {
      if (asked.getCount() == 0 && answers.getCount() > 0) {
        throw new BlobStoreUnavailableException("backups", "no answer", null);
      }
    }
  }

  private record Parts(
      BackupDestination place,
      BackupCatalog registry,
      BackupMaker maker,
      BackupRetention retention,
      ScheduledBackups scheduled) {}

  /** Runs both of the leader's jobs once. */
  private void runJobs(Parts parts) throws Exception {
    long leading = leading();
    makers.execute(() -> parts.scheduled.run(leading));
    parts.retention.run(leading, () -> true);
  }

  private BackupSettings settings(String lineage) {
    return new BackupSettings(
        "testing", lineage, "1.2.3", root.resolve("work"), Duration.ofHours(1), KEEP);
  }

  private Parts parts(BackupDestination place, String lineage) throws Exception {
    BackupSettings options = settings(lineage);
    context = new TestContext(node);
    Meters meters = context.node.meters();
    BackupCatalog registry = new BackupCatalog(new TestContext(node).node.registry(), lineage);
    Clock clock =
        new Clock() {
          @Override
          public ZoneId getZone() {
            return ZoneOffset.UTC;
          }

          @Override
          public Clock withZone(ZoneId zone) {
            return this;
          }

          @Override
          public Instant instant() {
            return Clock.systemUTC().instant().plusSeconds(ahead.get());
          }
        };
    BackupMaker maker =
        new BackupMaker(
            options,
            registry,
            node::copyRegistry,
            meters,
            clock,
            System::nanoTime,
            FailPoints.off());
    BackupRetention retention =
        new BackupRetention(
            options,
            clock,
            Optional.of(place),
            registry,
            maker,
            () -> new DeletionRights(true, false, true),
            meters);
    ScheduledBackups scheduled =
        new ScheduledBackups(options.interval(), place, maker, retention, clock, System::nanoTime);
    var _ = leading();
    return new Parts(place, registry, maker, retention, scheduled);
  }

  private static BackupDestination directory(Path path) {
    return new BackupDestination(
        new TimeLimitedDirectory(
            path, new TimeLimitedIoRunner("backups", 4, Duration.ofSeconds(20), System::nanoTime)));
  }

  private List<Backup> known() {
    return node.query(view -> view.backups());
  }

  private long leading() throws Exception {
    return term.get(20, TimeUnit.SECONDS);
  }
}
