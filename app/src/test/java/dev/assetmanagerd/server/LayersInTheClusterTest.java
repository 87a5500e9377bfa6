package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.RealServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Layered saves on their way to a real S3 server, and what the cluster then does with them. */
@Tag("slow")
class LayersInTheClusterTest extends VmFixture {
  private static final String FALLBACKS =
      "assetmanager_agent_bucket_fallbacks_total{direction=\"upload\"}";
  private static final int PIECES = 5;

  @AutoClose private static FaultProxy store;
  private int requestsBefore;
  private byte[] memory = {};

  @Override
  void configureNode() throws IOException {
    store = FaultProxy.start(RealServer.MINIO.shared().endpoint());
    node.useBucket(store.endpoint(), RealServer.MINIO.shared().newBucket())
        .set("GC_UPLOAD_GRACE", "20s");
  }

  @BeforeEach
  void useSmallPieces() {
    usePiecesOf(MIB);
  }

  private void usePiecesOf(int bytes) {
    packSizes = new PackSizeThresholds(PackSizeThresholds.USUAL.smallBytes(), bytes);
  }

  @AfterEach
  void reset() {
    store.heal();
  }

  private TestAgent host(String id) throws Exception {
    TestAgent agent = agent(id, ROOMY, "CACHE_PEERS=false");
    soon(() -> assertThat(hosts()).contains(id));
    return agent;
  }

  /** Returns the host of a paused VM that has no save yet. Both have this name. */
  private TestAgent paused(String name, String options) throws Exception {
    TestAgent host = host(name);
    createVm(host, name, options);
    begin(host, name, "vm");
    memory = bytes(name.hashCode(), PIECES * MIB);
    run(host, 0);
    return host;
  }

  private void run(TestAgent host, int page) throws IOException {
    memory[page * PAGE]++;
    pause(host, "vm", "moment " + Arrays.hashCode(memory));
    Files.writeString(vm(host, "vm/state"), "state " + Arrays.hashCode(memory));
    Files.write(vm(host, "vm/saved"), memory);
    requestsBefore = store.requests().size();
  }

  @CanIgnoreReturnValue
  private TestAgent savedTwice(String name) throws Exception {
    TestAgent host = paused(name, ", 'keep': 1");
    save(host, name, PAUSED);
    run(host, 300);
    save(host, name, PAUSED + RELEASE);
    assertThat(layers(name)).hasSize(PIECES);
    return host;
  }

  private void assertResumesElsewhere(String name) throws Exception {
    TestAgent other = host(name + "-other");
    ok(prepareVm(other, name, "vm", ""));
    assertThat(vm(other, "vm/memory")).binaryContent().isEqualTo(memory);
  }

  private GetSetResponse head(String name) throws Exception {
    GetSetResponse.Builder set = GetSetResponse.newBuilder();
    JsonFormat.parser()
        .merge(ok(sets(node, "GetSet", "{'id': 'vm:" + name + "'}")).toString(), set);
    return set.build();
  }

  private SetFile memoryOf(String name) throws Exception {
    return Manifests.files(head(name).getManifest()).stream()
        .filter(file -> file.getName().equals("memory"))
        .findAny()
        .orElseThrow();
  }

  /** The checksums below the memory's own pack, the lowest first. */
  private List<String> layers(String name) throws Exception {
    return Lists.reverse(Manifests.checksums(memoryOf(name)).stream().skip(1).toList());
  }

  private static boolean isDirectPut(ProxiedRequest request) {
    return request.method().equals("PUT") && request.query().contains("X-Amz-Signature");
  }

  private List<ProxiedRequest> requests() {
    return store.requests().stream().skip(requestsBefore).toList();
  }

  private long directPuts() {
    return requests().stream().filter(LayersInTheClusterTest::isDirectPut).count();
  }

  private long count(String method, List<String> checksums) {
    return requests().stream()
        .filter(request ->
            request.method().equals(method)
                && checksums.stream().anyMatch(request.path()::contains))
        .count();
  }

  private List<String> signCalls() throws Exception {
    return node.get(node.metricsPort, "/metrics")
        .body()
        .lines()
        .filter(line -> line.contains("SignSnapshot"))
        .toList();
  }

  /** Hides a blob until somebody stores it again. */
  private void lose(String checksum) {
    AtomicBoolean lost = new AtomicBoolean(true);
    store.inject(
        request -> {
          boolean meant = request.path().contains(checksum);
          if (meant && request.method().equals("PUT")) {
            lost.set(false);
          }
          return meant && lost.get();
        },
        1,
        new Fault.Status(404));
  }

  @Test
  void uploadRenewsItsReservationsAndResumesAfterARestart() throws Exception {
    TestAgent host = paused("resumed", "");
    store.injectTimes(LayersInTheClusterTest::isDirectPut, 1, new Fault.BlackHole());
    ok(call(host, "Save", "resumed", PAUSED + RELEASE));
    soon(() -> assertThat(directPuts()).isEqualTo(PIECES + 2));
    List<String> before = signCalls();
    soon(() -> assertThat(signCalls()).as("a renewal").isNotEqualTo(before));

    ok(call(host.start(), "Await", "resumed", ""));

    assertThat(directPuts()).isEqualTo(PIECES + 3);
    assertThat(host.metric(FALLBACKS)).isZero();
    assertResumesElsewhere("resumed");
  }

  @Test
  void mediumLayerGoesToTheBucketOnManyConnectionsAtOnce() throws Exception {
    usePiecesOf(8 * MIB);
    TestAgent host = paused("wide", "");
    store.inject(LayersInTheClusterTest::isDirectPut, 1, new Fault.BlackHole());
    ok(call(host, "Save", "wide", PAUSED + RELEASE));
    // None is answered, so they are all under way.
    soon(() ->
        assertThat(
                requests().stream()
                    .filter(LayersInTheClusterTest::isDirectPut)
                    .map(ProxiedRequest::path)
                    .distinct())
            .hasSize(PIECES + 2));
    host.close();
    store.heal();
    ok(call(host.start(), "Await", "wide", ""));
    assertResumesElsewhere("wide");
  }

  @Test
  void mediumLayerStaysInOnePieceIfItsQuotaAllowsFewAssets() throws Exception {
    usePiecesOf(8 * MIB);
    TestAgent host = paused("narrow", ", 'labels': {'team': 'narrow'}");
    node.run("quota", "set", "--label=team=narrow", "--max-assets=6");
    save(host, "narrow", PAUSED + RELEASE);
    assertThat(layers("narrow")).isEmpty();
    assertResumesElsewhere("narrow");
  }

  @Test
  void smallPiecesDoNotTakeTheQuotaOfLaterSaves() throws Exception {
    usePiecesOf(8 * MIB);
    TestAgent host = paused("lasting", ", 'keep': 2, 'labels': {'team': 'lasting'}");
    node.run("quota", "set", "--label=team=lasting", "--max-assets=11");
    for (int page = 1; page <= 3; page++) {
      run(host, page);
      save(host, "lasting", PAUSED);
    }
    assertThat(layers("lasting")).hasSize(2);
  }

  @Test
  void busyStoreWithoutChecksumsInHeadGetsOnlyTheFailedPacksAgain() throws Exception {
    TestAgent host = paused("busy", "");
    store.injectTimes(LayersInTheClusterTest::isDirectPut, 1, new Fault.ErrorCode(503, "SlowDown"));
    store.injectTimes(LayersInTheClusterTest::isDirectPut, 1, new Fault.ResetRequest(10));
    store.inject(new Fault.WithoutResponseHeader("x-amz-checksum-sha256"));

    save(host, "busy", PAUSED);

    assertThat(directPuts()).isEqualTo(PIECES + 4);
    assertThat(host.metric(FALLBACKS)).isZero();
  }

  @Test
  void fallbackSendsAllPiecesThroughTheNodeAndIsShown() throws Exception {
    TestAgent host = paused("detour", ", 'labels': {'team': 'web'}");
    store.inject(LayersInTheClusterTest::isDirectPut, 1, new Fault.Status(404));

    save(host, "detour", PAUSED + RELEASE);

    assertThat(host.metric(FALLBACKS)).isOne();
    soon(() -> assertThat(hosts()).contains("cannot use the bucket", "status 404"));
    assertThat(head("detour").getMembersList())
        .filteredOn(member -> member.getName().equals("memory"))
        .hasSize(PIECES)
        .allMatch(piece ->
            piece.containsLabels("team") && piece.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE);
    assertResumesElsewhere("detour");
  }

  @Test
  void saveDoesNotBuildOnALostLayer() throws Exception {
    TestAgent host = paused("lost", "");
    save(host, "lost", PAUSED);
    lose(layers("lost").get(2));

    run(host, 1);
    save(host, "lost", PAUSED + RELEASE);

    host.close();
    assertResumesElsewhere("lost");
  }

  @Test
  void storedBytesIncludeWhatAReplacedSaveHasToo() throws Exception {
    TestAgent host = paused("sized", ", 'keep': 1");
    save(host, "sized", PAUSED);
    node.run("asset", "acquire", head("sized").getAsset().getId(), "--by=reader");

    run(host, 1);
    save(host, "sized", PAUSED);

    assertThat(get(host, "sized").get("storedBytes").getAsInt())
        .isBetween(memory.length, memory.length + MIB);
  }

  @Test
  void layersAddOneRequestEachToASave() throws Exception {
    savedTwice("counted");

    String memoryChecksum = memoryOf("counted").getChecksum();
    List<String> older = layers("counted");
    assertThat(requests())
        .filteredOn(request -> older.stream().anyMatch(request.path()::contains))
        .hasSameSizeAs(older)
        .allMatch(request -> request.method().equals("HEAD"));
    assertThat(requests())
        .filteredOn(request -> request.path().contains(memoryChecksum))
        .extracting(ProxiedRequest::method)
        .containsExactly("PUT", "HEAD");
  }

  @Test
  void layersAreDownloadedExportedExpandedAndImported() throws Exception {
    savedTwice("moved");
    Path plain = directory.resolve("plain");
    node.run("set", "download", "vm:moved", "--to=" + plain);
    node.run("set", "download", "vm:moved", "--to=" + plain); // recognises its files
    assertThat(plain.resolve("memory")).binaryContent().isEqualTo(memory);

    Path export = directory.resolve("export");
    node.run("vm", "export", "moved", "--to=" + export);
    List<Object> expand =
        new ArrayList<>(
            List.of(
                "set",
                "expand",
                export.resolve("blobs/" + memoryOf("moved").getChecksum()),
                "--to=" + plain.resolve("expanded")));
    assertThat(ProgramRun.of(expand.toArray()).text()).contains("below this pack is 5, not 0");
    layers("moved").stream()
        .sorted()
        .forEach(layer -> expand.add("--layer=" + export.resolve("blobs/" + layer)));
    assertThat(ProgramRun.of(expand.toArray()).text()).doesNotContain("error");
    assertThat(plain.resolve("expanded")).binaryContent().isEqualTo(memory);

    node.run("vm", "import", export.toString(), "--name=imported");
    assertThat(layers("imported")).isEqualTo(layers("moved"));
    node.run("vm", "create", "fork", "--from=vm:imported");
    assertResumesElsewhere("fork");
  }

  @Test
  void layersAreRepairedRecoveredAndErased() throws Exception {
    TestAgent host = savedTwice("kept");
    List<String> layers = layers("kept");
    lose(layers.get(2));
    node.run("store", "repair");
    assertThat(count("PUT", layers)).isOne();

    Path backup = directory.resolve("backup.tar.gz");
    node.run("backup", "create", "--to=" + backup);
    ok(prepareVm(host, "kept", "vm", ""));
    run(host, 600);
    save(host, "kept", PAUSED + RELEASE);
    host.close();
    restore(backup);
    node.run("vm", "recover", "--force");
    assertResumesElsewhere("kept");

    List<String> all = Manifests.checksums(memoryOf("kept"));
    node.run("vm", "delete", "kept", "--force", "--erase");
    assertThat(all).containsAll(layers).allMatch(layer -> count("DELETE", List.of(layer)) > 0);
  }
}
