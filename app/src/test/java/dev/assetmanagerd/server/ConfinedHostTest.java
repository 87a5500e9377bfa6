package dev.assetmanagerd.server;

import static dev.assetmanagerd.server.ApiProbes.call;
import static dev.assetmanagerd.server.ApiProbes.prototype;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.common.io.BaseEncoding;
import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.UncheckedExecutionException;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.options.ProtoOptions;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.TestAuthority;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import io.grpc.stub.ClientCalls;
import io.netty.pkitesting.X509Bundle;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The host "intruder" has all roles that a host can sensibly have, and tries to get the VM of the
 * host "owner".
 */
@Tag("slow")
@Isolated
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ConfinedHostTest {
  private static final String OWNER = "/host/owner";
  private static final String INTRUDER = "/host/intruder";
  private static final String OPERATOR = "/operator";
  private static final String SCHEDULER = "/scheduler";
  private static final String ORCHESTRATOR = "/orchestrator";
  private static final String VM = "victim";
  private static final String LABEL = "private-label";

  /** It is in the names, labels, settings and bytes of VMs, and in no request of an intruder. */
  private static final String MARKER = "marker";

  /** A request can name a VM, a save or its bytes. */
  private static final String REFUSED =
      """
      AcquireAsset AcquireLeases AddSignature AwaitVm CheckSnapshot CreateSet
      CreateVm DeleteVm DiscardSnapshot DownloadAsset ExplainAsset FindBase FindPeers GetAsset
      GetErasure GetLabels GetOverview GetSet GetSignatures GetVm HealBlob InspectAsset ListLeases
      LocateAsset OpenUpload PollChanges PrefetchAsset PrepareAssets PrepareVm
      PullAsset
      ReadBlob ReconcileSession RegisterAsset ReleaseVm Report ReportFailedUpload ResolveAssets RestoreVm
      SaveRunningVm SaveVm
      SignDownload SignSnapshot StartPull StartPullWithLogin
      SuspectBlob UndeleteVm UpdateVm UploadAsset UploadSet
      UploadSnapshot WatchAssets WriteUpload
      """;

  /** The answer has other VMs, unless the node leaves them out. */
  private static final String FILTERED =
      """
      FindAssets GetUsage ListAssets ListDeletedAssets ListSets ListVms QueryAssets
      """;

  /** These name no VM, or answer as if it did not exist. */
  private static final String HARMLESS =
      """
      AbortUpload AttachLeases CloseSession CompleteUpload DescribeAssets FindIds GetChannel
      GetClusterStatus GetImageName GetLease GetPull GetUpload KeepSession ListBuilds ListChannels
      ListHosts ListImageNames ListMembers ListPendingSnapshots ListSessions OpenSession Ping
      ReleaseAsset ReleaseHolder RenewLeases SyncVm
      """;

  @RegisterExtension final Servers servers = new Servers();
  private final TestAuthority authority = new TestAuthority("one");
  private final byte[] memory = SetFixture.bytes(1, 8 * SavesFixture.PAGE);
  private final List<MethodDescriptor<Message, Message>> methods = ApiProbes.methods();
  private Path directory;
  private TestNode node;
  private TestAgent owner;
  private TestAgent intruder;
  private Path running;
  private String sharedFile;
  private String head;
  private Asset file;

  ConfinedHostTest() throws Exception {}

  @BeforeAll
  void saveAVm(@TempDir Path temporary) throws Exception {
    directory = temporary;
    node = servers.node(directory.resolve("node"));
    node.set(options("/node"))
        .set("PULL_HOSTS", node.address())
        .set("HTTP_SOURCE_ALLOW_PRIVATE", true)
        .set(
            "PREPARE_ROOTS",
            directory.resolve("node/jails") + "," + directory.resolve("owner/jails"));
    node.start();
    owner = agent("owner");
    intruder = agent("intruder");
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.writeString(image.resolve("vmlinux"), "a kernel");
    HostFixture.soon(() -> run(node, OPERATOR, "vm list"));
    run(node, OPERATOR, "set upload --shared vmlinux --id image " + image);
    run(node, SCHEDULER, "vm create victim --from image --host owner --label team=" + LABEL);
    HostFixture.soon(
        () -> run(owner, ORCHESTRATOR, "vm prepare victim --target " + owner.lastVm()));
    Files.write(owner.lastVm().resolve("memory"), memory);
    run(owner, ORCHESTRATOR, "vm save victim memory --assume-consistent --release");
    ManagedChannel operator = channel(node.port, OPERATOR);
    List<Asset> files =
        AssetManagerServiceGrpc.newBlockingStub(operator)
            .listAssets(
                ListAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_SNAPSHOT_FILE).build())
            .getAssetsList();
    file = Iterables.getOnlyElement(files);
    head =
        VmServiceGrpc.newBlockingStub(operator)
            .getVm(GetVmRequest.newBuilder().setName(VM).build())
            .getVm()
            .getHead()
            .getId();
    sharedFile =
        Iterables.getOnlyElement(
            VmServiceGrpc.newBlockingStub(operator)
                .getVm(GetVmRequest.newBuilder().setName(VM).build())
                .getVm()
                .getSharedFilesMap()
                .values());
    run(node, OPERATOR, "asset prefetch vm:victim --hosts " + "n1");

    // Two more, so that a page can end between them.
    for (String name : List.of(MARKER + "-1", MARKER + "-2")) {
      run(
          node,
          SCHEDULER,
          "vm create %s --from image --host owner --label team=%s --label note=%s"
              .formatted(name, LABEL, MARKER));
    }
    running = owner.lastVm().resolveSibling("running");
    run(owner, ORCHESTRATOR, "vm prepare %s-1 -e KEY=%1$s --target %s".formatted(MARKER, running));
    Files.writeString(running.resolve("disk"), MARKER);
    run(owner, ORCHESTRATOR, "vm save " + MARKER + "-1 disk");
    run(owner, ORCHESTRATOR, "vm wait " + MARKER + "-1");
    // A deleted one, for the list of deleted assets.
    Path gone = running.resolveSibling("gone");
    run(node, SCHEDULER, "vm create %s-3 --from image --host owner".formatted(MARKER));
    run(owner, ORCHESTRATOR, "vm prepare %s-3 --target %s".formatted(MARKER, gone));
    Files.writeString(gone.resolve(MARKER + ".img"), MARKER + " is deleted");
    run(owner, ORCHESTRATOR, "vm save %s-3 --disk %1$s.img --release".formatted(MARKER));
    run(owner, ORCHESTRATOR, "vm wait " + MARKER + "-3");
    run(node, SCHEDULER, "vm delete " + MARKER + "-3");
  }

  @Test
  void noMethodReadsOrChangesTheVmOfAnotherHost() throws Exception {
    String before = state();
    ManagedChannel asIntruder = channel(node.port, INTRUDER);
    List<Channel> ways =
        List.of(
            NodeClient.withHeader(asIntruder, "assetmanager-caller", "operator owner"),
            channel(owner.raftPort, INTRUDER),
            channel(owner.port, "/service/metald"),
            channel(intruder.port, ORCHESTRATOR));
    Channel asOperator = channel(node.port, OPERATOR);
    Map<String, String> kinds = new ConcurrentSkipListMap<>();

    // Reads come first, because they would show what the intruder has written itself.
    for (var some :
        methods.stream().collect(Collectors.partitioningBy(ConfinedHostTest::changes)).values()) {
      some.parallelStream()
          .forEach(method -> {
            List<String> answers = attack(asIntruder, method, secrets().toList());
            ways.forEach(way -> attack(way, method, secrets().toList()));
            if (answers
                .getFirst()
                .matches(
                    "(?s)UNIMPLEMENTED.*|PERMISSION_DENIED.*needs the role.*; the caller, .*")) {
              return;
            }
            boolean shows =
                secrets().anyMatch(call(asOperator, method, prototype(method))::contains);
            kinds.put(
                method.getBareMethodName(),
                shows
                    ? "filtered"
                    : answers.stream().anyMatch(answer -> answer.contains("CONFINE_VMS"))
                        ? "refused"
                        : "harmless");
          });
    }

    assertThat(namesOf(kinds, "refused"))
        .as("methods that refuse other hosts' VMs")
        .isEqualTo(words(REFUSED));
    assertThat(namesOf(kinds, "filtered"))
        .as("methods that leave them out")
        .isEqualTo(words(FILTERED));
    assertThat(namesOf(kinds, "harmless"))
        .as("methods that the guard lets through; think before you add one")
        .isEqualTo(words(HARMLESS));
    assertThat(state()).isEqualTo(before);
  }

  /** Each role that must not have a VM's bytes, and all of them together. */
  static Stream<String> roles() {
    List<String> roles =
        EnumSet.complementOf(EnumSet.of(Role.OPERATOR, Role.NODE)).stream()
            .map(role -> role.name().toLowerCase(Locale.ROOT))
            .toList();
    // The role host makes a caller an agent, to which stricter rules apply.
    return Stream.concat(
        roles.stream(),
        Stream.of(
            roles.stream().filter(role -> !role.equals("host")).collect(Collectors.joining("+"))));
  }

  @ParameterizedTest
  @MethodSource("roles")
  @Order(Order.DEFAULT + 1) // its requests leave the name of the VM in sessions and labels
  void noRouteGivesARoleTheBytesOfAVm(String roles) throws Exception {
    String caller = "/role/" + roles.replace('+', '-');
    Channel way = channel(node.port, caller);
    // A scheduler could delete the VM. The commands below cover its changes that copy bytes.
    boolean schedules = roles.contains("scheduler");
    String bytes = new String(memory, 0, 24, ISO_8859_1);
    List<String> hidden = schedules ? List.of(bytes) : List.of(bytes, MARKER);

    methods.parallelStream()
        .filter(method -> !(schedules && changes(method)))
        .forEach(method -> attack(way, method, hidden));

    assertThat(http(node.port, caller, "GET", file.getId())).isEqualTo(403);
    for (String line :
        List.of(
            "vm export victim --to " + directory.resolve("exported-" + roles),
            "asset prepare vm:victim --target " + directory.resolve("node/jails/copy"),
            "asset register " + file.getLocation() + " --type kernel --name copy",
            "set create memory=" + file.getId() + " --id copy")) {
      assertThatThrownBy(() -> run(node, caller, line), line)
          .hasMessageContaining("permission_denied");
    }
  }

  @Test
  @Order(Integer.MAX_VALUE) // it leaves the cluster unrecovered
  void revocationHoldsBeforeTheRecoveryOfARegistryThatLacksIt() throws Exception {
    run(node, OPERATOR, "host revoke stolen");
    node.stop();
    DurableFiles.deleteRecursively(directory.resolve("node/data"));

    node.launch().awaitReady();

    assertThatThrownBy(() -> run(node, "/host/stolen", "asset list"))
        .hasMessageContaining("revoked");
    assertThatThrownBy(() -> run(node, OWNER, "asset list"))
        .hasMessageContaining("this cluster is new");
  }

  @Test
  void pagesAndTotalsTellNothingOfOtherVms() throws Exception {
    List<Channel> ways =
        List.of(
            channel(node.port, INTRUDER),
            channel(node.port, "/role/reader"),
            channel(owner.port, "/service/metald"));
    for (var method : methods) {
      if (changes(method) || method.getType() != MethodDescriptor.MethodType.UNARY) {
        continue;
      }
      for (Channel way : ways) {
        for (Message list : firstPages(prototype(method))) {
          assertThat(pages(way, method, list))
              .as("%s of %s", method.getFullMethodName(), list)
              .allSatisfy(page -> assertThat(page).doesNotContain(MARKER, VM, LABEL));
        }
        if (!firstPages(prototype(method)).isEmpty()
            || method.getFullMethodName().contains("Search")) {
          List<Message> misses = filters(prototype(method), "unused");
          for (String hidden : List.of(LABEL, MARKER)) {
            List<Message> hits = filters(prototype(method), hidden);
            for (int i = 0; i < hits.size(); i++) {
              assertThat(call(way, method, hits.get(i)).replace(hidden, "unused").length())
                  .as("%s of %s", method.getFullMethodName(), hits.get(i))
                  .isEqualTo(call(way, method, misses.get(i)).length());
            }
          }
        }
      }
    }
  }

  /**
   * Requests for pages of one entry, in each order and of each type; none if the method has no
   * pages.
   */
  private static List<Message> firstPages(Message empty) {
    FieldDescriptor size = empty.getDescriptorForType().findFieldByName("page_size");
    if (size == null) {
      return List.of();
    }
    Message first = empty.toBuilder().setField(size, 1).build();
    List<Message> all = new ArrayList<>(List.of(first));
    for (FieldDescriptor field : empty.getDescriptorForType().getFields()) {
      if (field.getType() == FieldDescriptor.Type.ENUM && !field.isRepeated()) {
        field
            .getEnumType()
            .getValues()
            .forEach(value -> all.add(first.toBuilder().setField(field, value).build()));
      }
    }
    return List.copyOf(all);
  }

  /** Requests with this text in each text field, and as a label in each map. */
  private static List<Message> filters(Message empty, String text) {
    Message first = Iterables.getFirst(firstPages(empty), empty);
    List<Message> all = new ArrayList<>(ApiProbes.withText(first, text, 0));
    for (FieldDescriptor field : empty.getDescriptorForType().getFields()) {
      if (field.isMapField()) {
        Message.Builder label = first.toBuilder().newBuilderForField(field);
        List<FieldDescriptor> parts = field.getMessageType().getFields();
        label.setField(parts.get(0), "team").setField(parts.get(1), text);
        all.add(first.toBuilder().addRepeatedField(field, label.build()).build());
      }
    }
    return all;
  }

  /** Each page with its decoded token. Only the last page may be empty. */
  private static List<String> pages(
      Channel way, MethodDescriptor<Message, Message> method, Message first) {
    List<String> pages = new ArrayList<>();
    FieldDescriptor tokenField = first.getDescriptorForType().findFieldByName("page_token");
    String token = "";
    do {
      Message page;
      try {
        page =
            ClientCalls.blockingUnaryCall(
                way,
                method,
                CallOptions.DEFAULT,
                first.toBuilder().setField(tokenField, token).build());
      } catch (StatusRuntimeException e) {
        return List.of(String.valueOf(e.getMessage()));
      }
      token =
          (String) page.getField(page.getDescriptorForType().findFieldByName("next_page_token"));
      if (!token.isEmpty()) {
        assertThat(page.getAllFields().keySet())
            .as("a page of %s", method.getFullMethodName())
            .anyMatch(FieldDescriptor::isRepeated);
      }
      pages.add(
          page
              + (BaseEncoding.base64Url().canDecode(token)
                  ? new String(BaseEncoding.base64Url().decode(token), ISO_8859_1)
                  : ""));
    } while (!token.isEmpty());
    return List.copyOf(pages);
  }

  @Test
  void noHttpRouteShowsAVm() throws Exception {
    List<String> routes =
        node.routes().stream()
            .filter(route -> !route.matches("/[\\w.]+\\.[A-Z]\\w+/.*"))
            .distinct()
            .toList();
    assertThat(routes).as("routes that are not methods").contains("/assets/*", "/health");
    List<String> urls = new ArrayList<>();
    for (String route : routes) {
      for (String name :
          route.contains("*") ? List.of("", head, file.getId(), "vm:" + VM) : List.of("")) {
        for (int port : List.of(node.port, owner.port)) {
          urls.add(
              "https://localhost:"
                  + port
                  + route.replace("*", name)
                  + (HealthPages.PATHS.contains(route) ? "?verbose" : ""));
        }
      }
    }

    for (String caller : List.of(INTRUDER, "/role/reader", "/service/metald")) {
      // At the owner's agent, the intruder's role snapshotter would make it that host's
      // orchestrator.
      List<String> own =
          urls.stream()
              .filter(url -> !caller.equals(INTRUDER) || url.contains(":" + node.port + "/"))
              .toList();
      assertThat(curl(caller, "-i", own))
          .contains("permission_denied")
          .doesNotContain(MARKER, LABEL, new String(memory, 0, 24, ISO_8859_1));
    }
  }

  @Test
  void onlyWhoMayChangeAVmPreparesIntoItsDirectory() throws Exception {
    String before = state();
    for (TestServer<?> at : List.of(owner, node)) {
      for (Path target : List.of(running, running.resolve("below"))) {
        for (String asset : List.of("image", sharedFile)) {
          String line = "asset prepare %s -e KEY=other --target %s".formatted(asset, target);
          assertThatThrownBy(() -> run(at, "/service/metald", line), line)
              .hasMessageContaining("belongs to a VM");
        }
      }
      String repeated = "asset prepare image --target " + running.resolveSibling("metald-" + at.id);
      run(at, "/service/metald", repeated);
      run(at, "/service/metald", repeated);
    }
    assertThatThrownBy(
            () -> run(owner, "/service/metald", "asset prepare image --target " + owner.lastVm()),
            "of a released VM")
        .hasMessageContaining("belongs to a VM");
    assertThat(state()).isEqualTo(before);
  }

  @Test
  void agentRefreshesAnAnswerWithTheRightsOfItsCaller() throws Exception {
    var metald = AssetManagerServiceGrpc.newBlockingStub(channel(owner.port, "/service/metald"));
    var all = QueryAssetsRequest.newBuilder().setPageSize(999).build();
    assertThat(metald.queryAssets(all).toString()).doesNotContain(head);
    String reused = "assetmanager_agent_recent_answers_total";
    AtomicInteger round = new AtomicInteger();

    // A reused answer that has an image from after the last query must come from a refresh.
    String refreshed =
        await()
            .until(
                () -> {
                  String id = "later-" + round.incrementAndGet();
                  run(
                      node,
                      OPERATOR,
                      "set upload --shared vmlinux --id %s %s"
                          .formatted(id, directory.resolve("image")));
                  owner.runNow("agent-reads");
                  run(owner, OPERATOR, "asset get " + id);
                  double before = owner.metric(reused);
                  String answer = metald.queryAssets(all).toString();
                  return owner.metric(reused) > before && answer.contains(id) ? answer : "";
                },
                answer -> !answer.isEmpty());

    assertThat(refreshed).doesNotContain(head, LABEL);
  }

  @Test
  void prepareDoesNotTellWhetherAVmExists() throws Exception {
    Channel metald = channel(owner.port, "/service/metald");
    List<String> answers = new ArrayList<>();
    for (String name : List.of(VM, MARKER + "-2", "nobody")) {
      var request =
          PrepareAssetsRequest.newBuilder()
              .addAssetIds("vm:" + name)
              .setTargetPath(running + "-guess")
              .build();
      answers.add(
          catchThrowable(
                  () -> AssetManagerServiceGrpc.newBlockingStub(metald).prepareAssets(request))
              .getMessage()
              .replace(name, "NAME"));
    }

    assertThat(Set.copyOf(answers)).singleElement().asString().contains("CONFINE_VMS");
  }

  @Test
  @Order(Order.DEFAULT + 2) // it stops the node
  void agentWithoutTheClusterTellsLocalUsersNothingOfItsVms() throws Exception {
    Channel orchestrator = channel(owner.port, ORCHESTRATOR);
    Channel metald = channel(owner.port, "/service/metald");
    run(owner, ORCHESTRATOR, "asset prepare %s --target %s-copy".formatted(head, running));
    node.stop();

    try {
      run(owner, ORCHESTRATOR, "vm save --no-wait " + MARKER + "-1 disk");
      HostFixture.soon(() ->
          assertThat(offlineAnswers(orchestrator).keySet())
              .contains("AcquireAsset", "GetAsset", "ListPendingSnapshots"));
      assertThat(offlineAnswers(metald)).isEmpty();
      String pending =
          SetServiceGrpc.newBlockingStub(orchestrator)
              .listPendingSnapshots(ListPendingSnapshotsRequest.getDefaultInstance())
              .getSnapshots(0)
              .getId();
      var lease = AcquireAssetRequest.newBuilder().setAssetId(pending).setAcquiredBy("test");
      var local =
          AssetManagerServiceGrpc.newBlockingStub(metald).withDeadlineAfter(2, TimeUnit.SECONDS);
      assertThatThrownBy(() -> local.acquireAsset(lease.build()))
          .hasMessageNotContaining("being uploaded");
    } finally {
      node.launch().awaitReady();
    }
  }

  /** The answers that the agent gives at once and that show a VM, by their methods. */
  private Map<String, String> offlineAnswers(Channel way) {
    Message lease = AcquireAssetRequest.newBuilder().setAcquiredBy("test").build();
    Map<String, String> shown = new TreeMap<>();
    List<Map.Entry<String, Future<Message>>> calls = new ArrayList<>();
    for (var method : methods) {
      boolean acquires = prototype(method) instanceof AcquireAssetRequest;
      if (method.getType() == MethodDescriptor.MethodType.UNARY && (acquires || !changes(method))) {
        Message first = acquires ? lease : prototype(method);
        for (Message request :
            Iterables.concat(List.of(first), ApiProbes.withText(first, head, 0))) {
          var call =
              way.newCall(method, CallOptions.DEFAULT.withDeadlineAfter(3, TimeUnit.SECONDS));
          calls.add(
              Map.entry(method.getBareMethodName(), ClientCalls.futureUnaryCall(call, request)));
        }
      }
    }
    for (var call : calls) {
      try {
        String answer = Futures.getUnchecked(call.getValue()).toString();
        if (Stream.of(head, LABEL, MARKER).anyMatch(answer::contains)) {
          shown.put(call.getKey(), answer);
        }
      } catch (UncheckedExecutionException e) {
        assertThat(e.getMessage()).doesNotContain(LABEL, MARKER);
      }
    }
    return shown;
  }

  @Test
  void watchByLabelsReportsRemovedImagesButTellsNothingOfSaves() throws Exception {
    Channel reader = channel(node.port, "/role/reader");
    run(node, SCHEDULER, "vm create ended --from image --label team=" + LABEL);
    run(node, SCHEDULER, "vm delete ended");
    for (String id : List.of("watched-set", "other-set")) {
      run(
          node,
          OPERATOR,
          "set upload --shared vmlinux --id %s --label team=%1$s %s"
              .formatted(id, directory.resolve("image")));
      run(node, OPERATOR, "asset delete " + id);
    }

    assertThat(watched(reader, "watched-set")).contains("watched-set").doesNotContain("other-set");
    run(node, OPERATOR, "asset purge watched-set");
    assertThat(watched(reader, "watched-set")).contains("watched-set");
    assertThat(watched(reader, LABEL)).isEqualTo(watched(reader, "unused"));
  }

  private static List<String> watched(Channel way, String team) throws Exception {
    var filter = WatchAssetsRequest.newBuilder().putLabelSelector("team", team);
    return VmWatchTest.history(way, filter).stream().map(Change::getId).toList();
  }

  @Test
  void agentCannotUseARoleThatOnlyItsCallerHas() throws Exception {
    var pull =
        PullAssetRequest.newBuilder()
            .setSource("https://" + node.address() + "/disk")
            .setChannel("app/stable")
            .build();
    Channel host =
        NodeClient.withHeader(
            channel(node.port, INTRUDER), "assetmanager-caller", "operator somebody");

    assertThatThrownBy(() -> ImageServiceGrpc.newBlockingStub(host).startPull(pull))
        .hasMessageContaining("moving a channel needs the role operator");
  }

  @Test
  void foreignBytesNeverBecomeAHostsOwn() throws Exception {
    String target = " --target " + intruder.lastVm();
    for (String line :
        List.of(
            "set create memory=" + file.getId() + " --id stolen",
            "asset register " + file.getLocation() + " --type kernel --name stolen",
            "set download vm:victim --to " + directory.resolve("stolen"),
            "vm create stolen --from vm:victim",
            "vm update victim --host intruder",
            "vm release victim --force",
            "vm list --earlier",
            "vm delete victim")) {
      assertThatThrownBy(() -> run(node, INTRUDER, line), line).hasMessageContaining("CONFINE_VMS");
    }
    for (String line :
        List.of("vm prepare victim", "asset prepare vm:victim", "asset prepare " + head)) {
      assertThatThrownBy(() -> run(intruder, ORCHESTRATOR, line + target), line)
          .hasMessageContaining("CONFINE_VMS");
      assertThatThrownBy(
              () -> run(owner, "/service/metald", line + " --target " + owner.lastVm() + "-other"),
              line)
          .hasMessageContaining("permission_denied");
    }
    assertThat(intruder.lastVm()).doesNotExist();
  }

  @Test
  void plainHttpServesAVmOnlyToItsHost() throws Exception {
    for (String id : List.of(file.getId(), head)) {
      for (String method : List.of("GET", "HEAD")) {
        assertThat(http(node.port, OWNER, method, id)).as(id).isEqualTo(200);
        assertThat(http(node.port, INTRUDER, method, id)).as(id).isEqualTo(403);
        assertThat(http(intruder.port, ORCHESTRATOR, method, id)).as(id).isEqualTo(403);
        assertThat(http(owner.port, "/service/metald", method, id)).as(id).isEqualTo(403);
      }
    }
    assertThat(http(node.port, INTRUDER, "PUT", file.getId() + "?type=kernel")).isEqualTo(403);
    HostFixture.soon(
        () -> assertThat(run(node, OPERATOR, "audit list -o json")).contains("DownloadAsset"));
  }

  @Test
  void schedulerMovesAVmToAnotherHost() throws Exception {
    run(node, SCHEDULER, "vm create moved --from vm:victim --host owner");
    Path there = intruder.lastVm().resolveSibling("moved");
    assertThatThrownBy(() -> run(intruder, ORCHESTRATOR, "vm prepare moved --target " + there))
        .hasMessageContaining("not assigned");

    run(node, SCHEDULER, "vm update moved --host intruder");
    run(intruder, ORCHESTRATOR, "vm prepare moved --target " + there);

    assertThat(there.resolve("memory")).hasBinaryContent(memory);
    run(node, SCHEDULER, "vm delete moved --force");
  }

  @Test
  void hostWatchesAVmOnlyWhileItIsAssignedToIt() throws Exception {
    var filter = VmWatchTest.ofVms().addVmNames("watched");
    Channel first = channel(node.port, INTRUDER);
    run(node, SCHEDULER, "vm create watched --from image --host intruder");
    run(node, SCHEDULER, "vm update watched --host owner");
    run(node, SCHEDULER, "vm update watched --keep 3");

    assertThat(VmWatchTest.history(first, filter))
        .extracting(Change::getAction, Change::hasVm)
        .containsExactly(tuple(Change.Action.ACTION_REMOVED, false));
    List<Change> ofSecond = VmWatchTest.history(channel(owner.port, ORCHESTRATOR), filter);
    assertThat(ofSecond)
        .extracting(Change::getAction)
        .containsExactly(Change.Action.ACTION_ADDED, Change.Action.ACTION_CHANGED);
    assertThat(ofSecond.toString()).doesNotContain("intruder");
    assertThat(VmWatchTest.polled(first, filter)).isEqualTo(VmWatchTest.history(first, filter));
    assertThat(VmWatchTest.polled(channel(owner.port, ORCHESTRATOR), filter)).isEqualTo(ofSecond);
    assertThat(VmWatchTest.polled(channel(owner.port, "/service/metald"), filter)).isEmpty();
    assertThat(VmWatchTest.history(channel(owner.port, "/service/metald"), filter)).isEmpty();
    assertThat(VmWatchTest.history(channel(node.port, SCHEDULER), filter)).hasSize(3);
    assertThatThrownBy(() -> VmWatchTest.history(first, filter.setVmHost("owner")))
        .hasMessageContaining("CONFINE_VMS");
    run(node, SCHEDULER, "vm delete watched");
  }

  @Test
  void revokedHostLosesItsOpenCallsAndCanComeBack() throws Exception {
    TestAgent third = agent("third");
    HostFixture.soon(() -> assertThat(run(node, OPERATOR, "host list")).contains("third"));

    run(node, OPERATOR, "host revoke third");

    HostFixture.soon(() -> assertThat(third.metric("assetmanager_agent_connected")).isZero());
    assertThatThrownBy(() -> run(node, "/host/third", "asset list"))
        .hasMessageContaining("revoked");
    HostFixture.soon(() ->
        assertThatThrownBy(() -> run(owner, "/host/third", "asset list"))
            .hasMessageContaining("revoked"));
    run(node, OPERATOR, "host revoke third --undo");
    HostFixture.soon(() -> assertThat(third.metric("assetmanager_agent_connected")).isOne());
  }

  @Test
  void agentGoesOnWithItsNewCertificateWhenTheOldOneIsRevoked() throws Exception {
    TestAgent renewed = agent("renewed");
    HostFixture.soon(() -> assertThat(renewed.metric("assetmanager_agent_connected")).isOne());
    Path old =
        Files.copy(certificate("/host/renewed").resolve("cert.pem"), directory.resolve("old.pem"));
    issue("/host/renewed");

    run(node, OPERATOR, "certificate revoke " + old);

    assertThat(run(node, OPERATOR, "certificate list")).contains("sha256:");
    run(node, SCHEDULER, "vm create after --from image --host renewed");
    HostFixture.soon(
        () -> run(renewed, ORCHESTRATOR, "vm prepare after --target " + renewed.lastVm()));
  }

  /** The owner's agent counts its own lookups as uses. */
  private String state() throws Exception {
    String all =
        run(node, OPERATOR, "vm get victim -o json")
            + run(node, OPERATOR, "asset get -o json " + head)
            + run(node, OPERATOR, "asset get -o json " + file.getId())
            + run(node, OPERATOR, "vm get -o json " + MARKER + "-1");
    for (Path one : LiveStore.entries(running).stream().sorted().toList()) {
      all += one + (Files.isRegularFile(one) ? Files.readString(one, ISO_8859_1) : "");
    }
    return all.replaceAll(".*lastAccessedAt.*", "");
  }

  private Stream<String> secrets() {
    return Stream.of(MARKER, LABEL, VM, file.getChecksum(), new String(memory, 0, 24, ISO_8859_1));
  }

  /**
   * Sends an empty request, and then puts each name of the VM into each field. No answer may tell
   * more than its request.
   */
  @CanIgnoreReturnValue
  private List<String> attack(
      Channel way, MethodDescriptor<Message, Message> method, List<String> hidden) {
    List<String> answers = new ArrayList<>();
    List<Message> requests = new ArrayList<>(List.of(prototype(method)));
    for (String name :
        List.of(
            VM,
            "vm:" + VM,
            sharedFile,
            head,
            file.getId(),
            file.getChecksum(),
            file.getLocation())) {
      requests.addAll(ApiProbes.withText(prototype(method), name, 3));
    }
    if (prototype(method) instanceof ReportRequest) {
      Message own =
          ReportRequest.newBuilder().setAgent(Agent.newBuilder().setId("intruder")).build();
      requests.replaceAll(request -> own.toBuilder().mergeFrom(request).build());
    }
    for (Message request : requests) {
      String answer = call(way, method, request);
      assertThat(
              hidden.stream()
                  .filter(answer::contains)
                  .filter(secret -> !request.toString().contains(secret)))
          .as("%s of %s: %s", method.getFullMethodName(), request, answer)
          .isEmpty();
      answers.add(answer);
      if (answer.startsWith("UNIMPLEMENTED") || answer.contains("; the caller, ")) {
        break;
      }
    }
    return answers;
  }

  /** A report writes nothing to the log, but it changes what ListHosts shows. */
  private static boolean changes(MethodDescriptor<Message, Message> method) {
    return prototype(method) instanceof ReportRequest
        || ((ProtoMethodDescriptorSupplier) method.getSchemaDescriptor())
            .getMethodDescriptor()
            .getOptions()
            .getExtension(ProtoOptions.access)
            .getChanges();
  }

  private static String namesOf(Map<String, String> kinds, String kind) {
    return String.join(" ", Maps.filterValues(kinds, kind::equals).keySet());
  }

  private static String words(String text) {
    return text.strip().replaceAll("\\s+", " ");
  }

  private int http(int port, String caller, String method, String path) throws Exception {
    String how =
        switch (method) {
          case "HEAD" -> "-I";
          case "PUT" -> "-T" + certificate(caller) + "/ca.pem";
          default -> "-G";
        };
    return Integer.parseInt(
        curl(
            caller,
            how,
            List.of(
                "-o/dev/null", "-w%{http_code}", "https://localhost:" + port + "/assets/" + path)));
  }

  private String curl(String caller, String option, List<String> arguments) throws Exception {
    List<String> words = new ArrayList<>(List.of("curl", "-s", "--noproxy", "*", option));
    Path files = certificate(caller);
    words.addAll(
        List.of(
            "--cacert",
            files + "/ca.pem",
            "--cert",
            files + "/cert.pem",
            "--key",
            files + "/key.pem"));
    words.addAll(arguments);
    return new String(
        new ProcessBuilder(words).start().getInputStream().readAllBytes(), ISO_8859_1);
  }

  private TestAgent agent(String id) throws Exception {
    return servers
        .agent(directory, id, node)
        .set(options("/host/" + id))
        .set("READ_MAX_AGE", "1m")
        .start();
  }

  private Map<String, String> options(String name) throws Exception {
    Path files = certificate(name);
    return Map.of(
        "TLS_MODE",
        "file",
        "TLS_CERT_FILE",
        files + "/cert.pem",
        "TLS_KEY_FILE",
        files + "/key.pem",
        "TLS_CA_FILE",
        files + "/ca.pem",
        "TLS_PEER_NAMES",
        "spiffe://example/node",
        "CONFINE_VMS",
        "true",
        "ACCESS_POLICY",
        "/host/*=host+snapshotter+consumer+producer,/orchestrator=consumer+snapshotter,/service/metald=consumer,/scheduler=scheduler,/operator=operator"
            + roles()
                .map(roles -> ",/role/" + roles.replace('+', '-') + "=" + roles)
                .collect(Collectors.joining()));
  }

  private Path certificate(String name) throws Exception {
    Path files = directory.resolve("tls" + name);
    return Files.exists(files) ? files : issue(name);
  }

  @CanIgnoreReturnValue
  private Path issue(String name) throws Exception {
    Path files = directory.resolve("tls" + name);
    authority.write(files, bundle(name));
    return files;
  }

  private X509Bundle bundle(String name) throws Exception {
    return authority.issue(certificate ->
        TestAuthority.NODE.apply(certificate).addSanUriName(URI.create("spiffe://example" + name)));
  }

  private ManagedChannel channel(int port, String caller) throws Exception {
    ManagedChannel channel =
        ClientTls.of(authority.identity(bundle(caller)))
            .secure(NettyChannelBuilder.forAddress("localhost", port))
            .build();
    servers.add(channel::shutdownNow);
    return channel;
  }

  @CanIgnoreReturnValue
  private String run(TestServer<?> at, String caller, String line) throws Exception {
    return at.run(
        "%1$s --tls-cert=%2$s/cert.pem --tls-key=%2$s/key.pem --tls-ca=%2$s/ca.pem"
            .formatted(line, certificate(caller))
            .split(" ", -1));
  }
}
