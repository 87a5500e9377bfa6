package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import com.google.common.collect.ImmutableMultiset;
import com.google.common.collect.Multiset;
import com.google.common.reflect.ClassPath;
import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.common.util.concurrent.SettableFuture;
import com.google.protobuf.Message;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ListAssetsResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.testsupport.TestJvm;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ListVmsResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Calls that keep to the limits cannot exhaust a node's default heap, or keep a VM from starting.
 */
@Tag("slow")
@Timeout(1200)
final class LargestCallsTest {
  private static final int AT_ONCE = 64;

  /** As many as one call may name. The calls of RegisterAsset add more. */
  private static final int ASSETS = 64;

  private static final int VMS = 13;

  private static final String OF_SESSIONS = ".*Session|AttachLeases";

  /** These read all labels of the registry, and take turns. Waiting for all would take long. */
  private static final String SURVEYS = "FindAssets|GetUsage|RecoverVms";

  private static final String WAITING =
      "QueryAssets|(Await|Poll|Watch|Pull|StartPull).*|Report|(Add|Replace)Member";

  /** Ends the calls that wait for something that never comes, such as a build. */
  private static final int WAIT_SECONDS = 1;

  private static final int PATIENCE_SECONDS = 300;

  @RegisterExtension final Clusters clusters = new Clusters();

  private TestCluster cluster;
  private Node node;
  private Asset image;
  private String silent;

  @Test
  void everyMethodTakesItsLargestRequestsWhileVmsStart() throws Exception {
    // This builderd takes connections, and never answers.
    try (var builderd = new ServerSocket(0, 200, InetAddress.getLoopbackAddress())) {
      cluster =
          clusters.start(
              1,
              options ->
                  options
                      .withLastingLeaders()
                      .withJvm(
                          TestJvm.options(
                              "-Xmx512m",
                              "-XX:MaxDirectMemorySize=256m",
                              "-XX:+ExitOnOutOfMemoryError",
                              // With these profiles, the loops over text are four times faster.
                              "-XX:+C1ProfileCalls",
                              "-XX:+C1ProfileInlinedCalls",
                              "-XX:+C1ProfileBranches"))
                      .with("BUILDERD_ENABLED", "true")
                      .with("BUILDERD_ENDPOINT", "http://127.0.0.1:" + builderd.getLocalPort()));
      node = cluster.leader();
      silent = "127.0.0.1:" + builderd.getLocalPort();
      fillRegistry();
      assertPagesHoldEverythingOnce();

      Map<String, Multiset<Status.Code>> outcomes = new TreeMap<>();
      ManagedChannel channel = node.newChannel();
      try {
        for (MethodDescriptor<Message, Message> method : methods()) {
          outcomes.put(method.getFullMethodName(), flood(channel, method));
        }
      } finally {
        channel.shutdownNow();
      }

      // Requests that are all rejected as invalid would prove nothing.
      for (String name :
          List.of(
              "RegisterAsset",
              "ListAssets",
              "AcquireAsset",
              "AcquireLeases",
              "PrepareAssets",
              "CreateVm",
              "FindAssets",
              "ListBuilds",
              "ListVms",
              "CreateSet",
              "ChangeLabels",
              "ImportAssets",
              "AddSignature",
              "OpenSession",
              "ReconcileSession",
              "GetUsage",
              "GetSet",
              "DescribeAssets",
              "DeleteAsset",
              "ListDeletedAssets")) {
        assertThat(outcomes.entrySet())
            .as(name)
            .anyMatch(one ->
                one.getKey().endsWith("/" + name) && one.getValue().contains(Status.Code.OK));
      }

      assertThat(outcomes)
          .allSatisfy((method, codes) ->
              assertThat(codes)
                  .as(method)
                  .doesNotContain(Status.Code.INTERNAL, Status.Code.UNKNOWN));
      assertThat(Files.readString(node.logFile())).doesNotContainPattern("OutOf(Direct)?Memory");
    }
  }

  private void fillRegistry() throws Exception {
    image = CacheProbe.upload(node, "image", new RandomContent(1, 4096));
    RegisterAssetRequest.Builder asset =
        RegisterAssetRequest.newBuilder()
            .setName("large")
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setLocation(image.getLocation())
            .putAllLabels(LargestRequests.LABELS);
    for (String id : names("asset", ASSETS)) {
      CacheProbe.stub(node).registerAsset(asset.setId(id).build());
    }
    SetServiceGrpc.newBlockingStub(node.channel()).createSet(set("small-set", 1));
    SetServiceGrpc.newBlockingStub(node.channel()).createSet(set("set", ASSETS));
    for (String name : names("vm", VMS)) {
      VmServiceGrpc.newBlockingStub(node.channel())
          .createVm(
              CreateVmRequest.newBuilder()
                  .setName(name)
                  .setFrom("small-set")
                  .putAllLabels(LargestRequests.LABELS)
                  .build());
    }
  }

  private static CreateSetRequest set(String id, int files) {
    Variant.Builder variant = Variant.newBuilder();
    names("asset", files)
        .forEach(member -> variant.addFilesBuilder().setName(member).setAssetId(member));
    return CreateSetRequest.newBuilder()
        .setId(id)
        .putAllLabels(LargestRequests.LABELS)
        .setManifest(Manifest.newBuilder().addVariants(variant))
        .build();
  }

  private void assertPagesHoldEverythingOnce() {
    List<String> listed = new ArrayList<>();
    var assets =
        ListAssetsRequest.newBuilder().setPageSize(1000).setType(AssetType.ASSET_TYPE_ROOTFS);
    do {
      ListAssetsResponse page = CacheProbe.stub(node).listAssets(assets.build());
      assertThat(page.getSerializedSize()).isLessThan(4 << 20);
      page.getAssetsList().forEach(asset -> listed.add(asset.getId()));
      assets.setPageToken(page.getNextPageToken());
    } while (!assets.getPageToken().isEmpty());
    assertThat(listed).hasSize(ASSETS + 1).containsAll(names("asset", ASSETS));

    listed.clear();
    var vms = ListVmsRequest.newBuilder();
    do {
      ListVmsResponse page = VmServiceGrpc.newBlockingStub(node.channel()).listVms(vms.build());
      assertThat(page.getSerializedSize()).isLessThan(4 << 20);
      page.getVmsList().forEach(vm -> listed.add(vm.getName()));
      vms.setPageToken(page.getNextPageToken());
    } while (!vms.getPageToken().isEmpty());
    assertThat(listed).containsExactlyInAnyOrderElementsOf(names("vm", VMS));
  }

  private static List<String> names(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> prefix + "-" + i).toList();
  }

  /** All methods of the protos, in an order in which each finds something to work on. */
  @SuppressWarnings("unchecked") // generated methods have protobuf messages
  private static List<MethodDescriptor<Message, Message>> methods() throws Exception {
    Map<String, MethodDescriptor<Message, Message>> methods = new TreeMap<>();
    for (ClassPath.ClassInfo type :
        ClassPath.from(LargestCallsTest.class.getClassLoader())
            .getTopLevelClassesRecursive("dev.assetmanagerd")) {
      if (type.getSimpleName().endsWith("ServiceGrpc")) {
        var service =
            (ServiceDescriptor) type.load().getMethod("getServiceDescriptor").invoke(null);
        for (MethodDescriptor<?, ?> method : service.getMethods()) {
          // The service of assets has two names.
          methods.put(
              method.getBareMethodName()
                  + " "
                  + prototype(method).getDescriptorForType().getFullName(),
              (MethodDescriptor<Message, Message>) method);
        }
      }
    }
    assertThat(methods).hasSizeGreaterThan(100);
    List<String> first = List.of("RegisterAsset", "OpenSession");
    List<String> last =
        List.of(
            "ListBuilds|CloseSession|ChangeLabels|UpdateVm",
            "Delete.*",
            "ListDeletedAssets",
            "Undelete.*",
            "Purge.*");
    return methods.values().stream()
        .sorted(
            Comparator.comparingInt(method ->
                IntStream.range(0, last.size())
                    .filter(i -> method.getBareMethodName().matches(last.get(i)))
                    .findFirst()
                    .orElse(first.contains(method.getBareMethodName()) ? -2 : -1)))
        .toList();
  }

  private static Message prototype(MethodDescriptor<?, ?> method) {
    return (Message)
        ((MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller())
            .getMessagePrototype();
  }

  private Multiset<Status.Code> flood(
      ManagedChannel channel, MethodDescriptor<Message, Message> method) throws Exception {

    String name = method.getBareMethodName();
    // A filter that matches nothing would spare the node the answer.
    Set<String> omitted =
        new HashSet<>(
            Set.of(
                "page_token",
                "text",
                "search",
                "id_prefix",
                "name_from",
                "channel",
                "session_id",
                "checkpoint",
                "uid",
                "lineage",
                "expected_head",
                "deletion",
                "vm_names",
                "vm_host",
                "directory"));
    if (name.matches("(List|Find|Search).*")) {
      omitted.addAll(Set.of("name", "owner", "vm", "caller", "method", "id", "acquired_by"));
    } else if (name.matches(OF_SESSIONS)) {
      omitted.remove("session_id");
    } else if (name.equals("RestoreVm")) {
      omitted.remove("checkpoint");
    } else if (name.equals("PrepareAssets")) { // they need an image with an init
      omitted.addAll(Set.of("settings", "disks"));
    } else if (name.equals("UpdateVm")) {
      omitted.addAll(Set.of("image", "remove_checkpoints", "remove_labels", "monitor", "host"));
    } else if (name.equals("SyncVm")) { // its limit is below the size of the largest labels
      omitted.add("labels");
    } else if (name.equals("ChangeLabels")) {
      omitted.addAll(Set.of("remove", "expected_labels", "expected_revision"));
    }
    int patience = name.matches(WAITING) ? WAIT_SECONDS : PATIENCE_SECONDS;
    Status probe;
    do {
      probe = call(channel, method, request(method, AT_ONCE, omitted), patience).get();
    } while (omitRejectedField(probe, omitted));
    if (probe.getCode() == Status.Code.UNIMPLEMENTED) { // a service of agents or of tests
      return ImmutableMultiset.of();
    }

    List<ListenableFuture<Status>> calls = new ArrayList<>();
    for (int i = 0; i < AT_ONCE; i++) {
      calls.add(
          call(
              channel,
              method,
              request(method, i, omitted),
              name.matches(SURVEYS) ? WAIT_SECONDS : patience));
    }
    ListenableFuture<List<Status>> all = Futures.allAsList(calls);
    do {
      startVm(method.getFullMethodName());
    } while (!all.isDone());
    cluster.assertAllRun();
    return Stream.concat(Stream.of(probe), all.get().stream())
        .map(Status::getCode)
        .collect(ImmutableMultiset.toImmutableMultiset());
  }

  /** Errors begin with the path of the field, such as {@code disks[0].name: …}. */
  private static boolean omitRejectedField(Status status, Set<String> omitted) {
    if (status.getCode() != Status.Code.INVALID_ARGUMENT) {
      return false;
    }
    String path = Splitter.on(':').splitToList(String.valueOf(status.getDescription())).getFirst();
    return Splitter.on('.').splitToList(path.replaceAll("\\[.*?]", "")).reversed().stream()
        .anyMatch(omitted::add);
  }

  private Message request(
      MethodDescriptor<Message, Message> method, int number, Set<String> omitted) {
    String name = method.getBareMethodName();
    Message prototype = prototype(method);
    // The fields of these must agree with each other.
    return switch (prototype) {
      case CreateSetRequest _ -> newSet(name, number);
      case UploadSetRequest _ -> UploadSetRequest.newBuilder().setSet(newSet(name, number)).build();
      case SignSnapshotRequest _ ->
          SignSnapshotRequest.newBuilder().setSet(newSet(name, number)).build();
      case ReportRequest _ -> {
        var report = ReportRequest.newBuilder();
        report.getAgentBuilder().setId("host-" + number);
        report.putHoldings(
            image.getChecksum(), Host.newBuilder().setError("x".repeat(2_000_000)).build());
        yield report.build();
      }
      case ImportAssetsRequest _ -> {
        var request = ImportAssetsRequest.newBuilder();
        request
            .addAssetsBuilder()
            .setAsset(
                image.toBuilder().setId("old-" + number).putAllLabels(LargestRequests.LABELS));
        yield request.build();
      }
      default -> new LargestRequests(name, number, omitted, known(name, number)).of(prototype);
    };
  }

  private static CreateSetRequest newSet(String method, int number) {
    CreateSetRequest.Builder set = set(method + "-" + number, ASSETS).toBuilder();
    if (method.endsWith("Snapshot")) {
      set.getVmBuilder().setName(set.getId());
    }
    return set.build();
  }

  /** Values that refer to existing objects, or to this test's server, by the name of the field. */
  private Map<String, List<String>> known(String method, int number) {
    // Those that are deleted have no leases, and belong to no set.
    List<String> assets =
        method.matches("(Register|Delete|Undelete|Purge).*")
            ? names("registered", AT_ONCE + 1)
            : names("asset", ASSETS);
    Map<String, List<String>> known = new HashMap<>();
    List.of("asset_id", "asset_ids", "ids").forEach(field -> known.put(field, assets));
    known.put("api_address", List.of(silent));
    known.put("source", List.of("https://" + silent + "/image"));
    known.put("checksums_url", List.of("https://" + silent + "/SHA256SUMS"));
    known.put("docker_image", List.of(silent + "/image-" + number + ":1"));
    known.put("location", List.of(image.getLocation()));
    known.put("checksum", List.of(image.getChecksum()));
    known.put("level", List.of("info"));
    known.put("logger", List.of("dev.assetmanagerd"));
    known.put("from", List.of("small-set"));
    known.put("target_path", List.of(newDirectory()));
    if (method.equals("SyncVm")) {
      known.put("host", names("host", AT_ONCE));
    } else if (method.equals("DescribeAssets")) { // as many as an agent names
      known.put("asset_ids", assets.subList(0, 32));
    } else if (method.equals("PrepareAssets")) { // only in a set do their files have distinct names
      known.put("asset_ids", List.of("set"));
    }
    if (!method.matches("(Upload|Open|Create|Import).*")) {
      known.put("id", method.endsWith("Set") ? List.of("set") : assets);
    }
    if (method.matches(".*Vm|GetErasure")) {
      known.put(
          "name",
          method.matches("(Create|Import)Vm") ? names(method, AT_ONCE + 1) : names("vm", VMS));
    } else if (method.endsWith("Channel")) {
      known.put("name", names("channel/of", AT_ONCE));
    } else if (method.matches(OF_SESSIONS)) {
      known.put("session_id", names("session", AT_ONCE + 1));
    }
    return known;
  }

  /** Sends one message. A stream of responses is cancelled after its first. */
  private static ListenableFuture<Status> call(
      ManagedChannel channel,
      MethodDescriptor<Message, Message> method,
      Message request,
      int seconds) {
    SettableFuture<Status> outcome = SettableFuture.create();
    ClientCall<Message, Message> call =
        channel.newCall(
            method,
            CallOptions.DEFAULT
                .withDeadlineAfter(seconds, TimeUnit.SECONDS)
                .withMaxInboundMessageSize(32 << 20));
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(Message response) {
            if (!method.getType().serverSendsOneMessage()) {
              outcome.set(Status.OK);
              call.cancel("enough", null);
            }
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            outcome.set(status);
          }
        },
        new Metadata());
    call.sendMessage(request);
    call.halfClose();
    call.request(1);
    return outcome;
  }

  /** What metald does for a VM. It repeats no call. */
  private void startVm(String during) {
    var metald = CacheProbe.stub(node).withDeadlineAfter(PATIENCE_SECONDS, TimeUnit.SECONDS);
    try {
      assertThat(
              metald
                  .queryAssets(
                      QueryAssetsRequest.newBuilder()
                          .setPageSize(1)
                          .setType(AssetType.ASSET_TYPE_ROOTFS)
                          .build())
                  .getAssetsList())
          .hasSize(1);
      assertThat(
              metald
                  .prepareAssets(
                      PrepareAssetsRequest.newBuilder()
                          .addAssetIds("image")
                          .setTargetPath(newDirectory())
                          .setPreparedFor("vm")
                          .build())
                  .getAssetPathsMap())
          .containsKey("image");
      String lease =
          metald
              .acquireAsset(
                  AcquireAssetRequest.newBuilder().setAssetId("image").setAcquiredBy("vm").build())
              .getLeaseId();
      metald.releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
    } catch (RuntimeException e) {
      throw new AssertionError("a VM did not start during the calls of " + during, e);
    }
  }

  private String newDirectory() {
    return cluster.jailerDirectory().resolve("vm-" + UUID.randomUUID()).toString();
  }
}
