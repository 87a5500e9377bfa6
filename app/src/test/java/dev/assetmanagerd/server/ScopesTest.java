package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What the holders of scoped tokens can do with the command line. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ScopesTest {
  private static final int DENIED = 6;
  private static final String OUTSIDE = "is outside the caller's scope";
  private static final String LOGIN = "dTpw"; // u:p
  private static final Map<String, String> TOKENS =
      Map.of(
          "root",
          "--role operator",
          "web",
          "--role producer --label team=web --channel web/*",
          "api",
          "--role producer --label team=api --channel api/*",
          "admin",
          "--role operator --label team=web --channel web/*",
          "images",
          "--role producer --label team=web --type rootfs",
          "prod",
          "--role reader --label team=web --label env=prod",
          "tenant",
          "--role operator --label tenant_id=first",
          "mover",
          "--role operator --channel any/stable");

  @RegisterExtension final Servers servers = new Servers();

  private final Random random = new Random(1);
  private Path directory;
  private TestNode node;
  private TestWeb web;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    List<String> lines = new ArrayList<>();
    for (var token : TOKENS.entrySet()) {
      String printed = execute(0, "token create " + token.getKey() + " " + token.getValue());
      Files.writeString(directory.resolve(token.getKey()), printed);
      lines.add(printed.lines().toList().get(1));
    }
    web = servers.add(new TestWeb());
    String logins = "{\"auths\": {\"%s\": {\"auth\": \"%s\"}}}".formatted(web.host(), LOGIN);
    node =
        servers
            .node(directory.resolve("node"))
            .set("ACCESS_TOKENS_FILE", Files.write(directory.resolve("tokens"), lines))
            .set("PULL_HOSTS", web.host())
            .set("REGISTRY_AUTH_FILE", Files.writeString(directory.resolve("logins"), logins))
            .with("HTTP_SOURCE_ALLOW_PRIVATE=true", "HTTP_SOURCE_ALLOW_PLAIN=true")
            .start();
    upload("root", "shared --type kernel --channel kernels/stable");
    upload("api", "theirs --type rootfs --channel api/stable");
  }

  @Test
  void producerReleasesAndRollsBackItsOwnChannelsOnly() throws Exception {
    upload("web", "release-1 --type rootfs --channel web/eu/stable");
    upload("web", "release-2 --type rootfs --resumable --channel web/eu/stable --warm");

    assertThat(as("web", 0, "channel rollback web/eu/stable")).contains("release-1");
    assertThat(as("web", DENIED, "channel move api/stable release-2"))
        .contains("the channel \"api/stable\" " + OUTSIDE + " [label:team=web;channel:web/*]");
    assertThat(as("root", 0, "audit list --caller token:web -o json"))
        .contains("token:web", "OUTSIDE_SCOPE");
    as("web", DENIED, "channel move webshop/stable release-2");
    as("web", DENIED, "channel move web/eu/stable theirs");
    assertThat(as("web", DENIED, "channel move web/eu/stable api/stable")).doesNotContain("theirs");
    as("web", 0, "channel move web/kernel kernels/stable");
    as("web", DENIED, "channel delete web/kernel");
    as("admin", 0, "channel delete web/kernel");
  }

  @Test
  void uploadForAnotherTeamsChannelSendsNothing() throws Exception {
    as("web", DENIED, "asset upload " + file() + " --type rootfs --id early --channel api/stable");

    as("root", 4, "asset get early");
  }

  @Test
  void rollbackDoesNotReturnToAnAssetThatHasLeftTheScope() throws Exception {
    upload("web", "given-away --type rootfs --channel web/back");
    upload("web", "kept --type rootfs --channel web/back");
    as("root", 0, "asset label given-away team=api");

    as("web", DENIED, "channel rollback web/back");
  }

  @Test
  void assetsGetTheLabelsOfTheScopeAndKeepThem() throws Exception {
    upload("web", "labelled --type rootfs --label version=1");

    assertThat(as("web", 0, "asset get labelled")).contains("team=web", "version=1");
    assertThat(as("web", DENIED, "asset upload " + file() + " --type rootfs --label team=api"))
        .contains("the label team=api " + OUTSIDE);
    as("web", DENIED, "asset label labelled version=2");
    as("admin", 0, "asset label labelled version=2");
    as("admin", DENIED, "asset label labelled team=api");
    as("admin", DENIED, "asset label labelled --remove team");
  }

  @Test
  void sharedAssetIsReadAndUsedButNeitherListedNorChanged() throws Exception {
    upload("web", "with-kernel --type rootfs");

    as("web", 0, "asset download kernels/stable --to " + directory.resolve("kernel"));
    as("web", 0, "set create --id own-set vmlinux=shared rootfs=with-kernel --channel web/set");
    assertThat(as("web", 0, "asset list")).contains("own-set").doesNotContain("shared", "theirs");
    assertThat(as("web", 0, "set list")).contains("own-set");
    assertThat(as("web", 0, "channel list")).contains("kernels/stable").doesNotContain("api/");
    assertThat(as("web", 0, "gc explain shared")).contains("kernels/stable", "set own-set");
    assertThat(as("api", 0, "gc explain shared")).doesNotContain("own-set");
    as("admin", DENIED, "asset label shared team=web");
    as("admin", DENIED, "asset delete shared --force");
  }

  @Test
  void setWithoutLabelsIsSharedOnlyAsFarAsItsMembersAre() throws Exception {
    as("root", 0, "set create --id of-api vmlinux=shared rootfs=theirs --channel boot/api");
    as("root", 0, "set create --id of-nobody vmlinux=shared");

    as("web", DENIED, "channel move web/boot of-api");
    as("web", DENIED, "asset get of-api");
    as("web", 4, "asset get --name of-api");
    assertThat(as("web", 0, "set list")).contains("of-nobody").doesNotContain("of-api");
    assertThat(as("web", 0, "channel list")).doesNotContain("of-api");
    as("web", 0, "channel move web/boot of-nobody");
    as("api", 0, "channel move api/boot of-api");
    assertThat(as("api", 0, "set list")).contains("of-api");
  }

  @Test
  void fileOfASetIsSharedOnlyWhileASharedSetHasIt() throws Exception {
    Path files = Files.createDirectory(directory.resolve("handed"));
    Files.move(file(), files.resolve("handed.img"));
    as("root", 0, "set upload " + files + " --id handed");
    as("root", 0, "vm create of-handed --from handed");
    String find = "asset list --name handed.img --type set-file -o name";
    String id = as("web", 0, find).strip();
    String download = "asset download " + id + " --to /dev/null";
    as("web", 0, download);

    as("root", 0, "asset label handed team=api");

    assertThat(as("web", 0, find)).doesNotContain(id);
    as("web", DENIED, download);
    as("web", DENIED, "set create disk=" + id);
    as("web", DENIED, "channel move web/file " + id);
    as("api", 0, "set download handed --to " + directory.resolve("handed-copy"));
  }

  @Test
  void fileOfASetLeavesTheScopeWithItsSet() throws Exception {
    Path files = Files.createDirectory(directory.resolve("parting"));
    Files.move(file(), files.resolve("parting.img"));
    as("web", 0, "set upload " + files + " --id parting");
    as("root", 0, "vm create of-parting --from parting");
    String id = as("web", 0, "asset list --name parting.img --type set-file -o name").strip();
    List<String> lists =
        Stream.of("", " --sort size", " --name parting.img")
            .map(options -> "asset list --type set-file -o name" + options)
            .toList();
    assertThat(lists).allSatisfy(list -> assertThat(as("web", 0, list)).contains(id));
    as("web", 0, "asset download " + id + " --to /dev/null");

    as("root", 0, "asset label parting team=api");

    as("web", DENIED, "asset download " + id + " --to /dev/null");
    as("web", DENIED, "set create disk=" + id);
    as("web", DENIED, "channel move web/parted " + id);
    assertThat(lists).allSatisfy(list -> assertThat(as("web", 0, list)).doesNotContain(id));
  }

  @Test
  void formerTeamCannotChangeOrPurgeTheFileOfASet() throws Exception {
    Path files = Files.createDirectory(directory.resolve("ceded"));
    Files.move(file(), files.resolve("ceded.img"));
    as("web", 0, "set upload " + files + " --id ceded");
    String id = as("web", 0, "asset list --name ceded.img --type set-file -o name").strip();
    as("root", 0, "set create --id keeps-labels disk=" + id);
    as("root", 0, "asset label ceded team=api");
    as("root", 0, "asset delete keeps-labels --now --yes");

    assertThat(
            call(
                "admin",
                "assetmanagerd.label.v1.LabelService/ChangeLabels",
                "{'edits': [{'asset_id': '%s', 'set': {'a': '1'}}]}".formatted(id)))
        .contains(OUTSIDE);
    as("root", 0, "asset delete ceded");
    assertThat(
            call(
                "admin",
                "asset.v1.AssetManagerService/DeleteAsset",
                "{'id': '%s', 'now': true}".formatted(id)))
        .contains(OUTSIDE);
    HostFixture.soon(() -> as("root", 0, "asset undelete ceded"));
  }

  @Test
  void operatorLabelsAndPurgesItsOwnSetWithTheFiles() throws Exception {
    Path files = Files.createDirectory(directory.resolve("whole"));
    Files.move(file(), files.resolve("whole.img"));
    as("web", 0, "set upload " + files + " --id whole");
    String id = as("web", 0, "asset list --name whole.img --type set-file -o name").strip();

    as("admin", 0, "asset label whole stage=old");
    assertThat(as("admin", 0, "asset get " + id)).contains("stage=old");
    as("admin", 0, "asset delete whole --now --yes");
    HostFixture.soon(() -> as("root", 4, "asset get " + id));
  }

  @Test
  void archiveOfAnImportIsNeverShared() throws Exception {
    upload("root", "import-for-api --type disk-image --name archive");
    upload("web", "import-for-web --type disk-image --name archive");
    upload("root", "import-image --type rootfs");

    as("web", DENIED, "asset download import-for-api --to /dev/null");
    as("web", DENIED, "channel move web/archive import-for-api");
    assertThat(as("web", 0, "asset list --name archive -o name").strip())
        .isEqualTo("import-for-web");
    as("web", 4, "asset get import-~api");
    as("web", 0, "asset get import-for-web");
    as("web", 0, "asset get import-image");
  }

  @Test
  void tenantThatAskedFirstForABuiltImageCannotTakeItFromTheOthers() throws Exception {
    String labels = " --type rootfs --label docker_image=common --label build_id=8";
    upload("root", "built-for-all --label tenant_id=first" + labels);

    as("tenant", 0, "asset get built-for-all");
    assertThat(as("tenant", DENIED, "asset delete built-for-all --force")).contains(OUTSIDE);
    as("root", 0, "asset acquire built-for-all --by vm-of-second");
    assertThat(as("tenant", 0, "lease list --asset built-for-all")).doesNotContain("vm-of-second");

    upload("tenant", "uploaded-by-first" + labels);
    as("tenant", 0, "asset delete uploaded-by-first");
  }

  @Test
  void automaticallyBuiltImageIsNeverShared() throws Exception {
    String labels = " --type rootfs --name built --label docker_image=private --label build_id=7";
    upload("root", "built-for-metald" + labels);
    upload("root", "built-for-web --label team=web" + labels);
    as("root", 0, "set create --id with-built vmlinux=shared rootfs=built-for-metald");

    as("web", DENIED, "asset download built-for-metald --to /dev/null");
    as("web", DENIED, "channel move web/built built-for-metald");
    as("web", DENIED, "asset get with-built");
    as("api", 4, "asset get --name built");
    assertThat(as("web", 0, "set list")).doesNotContain("with-built");
    as("web", 0, "asset get built-for-web");

    as("root", 0, "asset label built-for-metald --remove build_id");
    as("api", 0, "asset get --name built");
    as("api", 0, "asset get with-built");
  }

  @Test
  void importedImageIsNeverShared() throws Exception {
    Path export = directory.resolve("export");
    Path files = Files.createDirectory(directory.resolve("moving"));
    Files.move(file(), files.resolve("moving.img"));
    as("api", 0, "set upload " + files + " --id moving");
    as("root", 0, "vm create leaving --from moving");
    as("root", 0, "vm export leaving --to " + export);
    String save = head("leaving");
    as("root", 0, "vm delete leaving");
    // The collector may have been faster.
    node.call("asset.v1.AssetManagerService/DeleteAsset", "{\"id\": \"%s\"}".formatted(save));
    as("root", 0, "asset delete moving");
    String token = Files.readAllLines(directory.resolve("web")).getFirst();

    var importing =
        CompletableFuture.runAsync(() -> as("root", 0, "vm import --name arriving " + export));
    Set<String> answers = new HashSet<>();
    do {
      answers.add(
          node.call(
                  "assetmanagerd.search.v1.SearchService/FindAssets",
                  "{\"name\": \"moving.img\", \"type\": \"ASSET_TYPE_SET_FILE\"}",
                  Map.of("authorization", "Bearer " + token))
              .body());
    } while (!importing.isDone());
    importing.get();

    assertThat(answers).noneMatch(answer -> answer.contains("moving.img"));
    String id = as("root", 0, "asset list --name moving.img --type set-file -o name").strip();
    assertThat(as("root", 0, "asset get " + id)).doesNotContain("team=api");
    as("web", DENIED, "asset download " + id + " --to /dev/null");
  }

  @Test
  void queryGetsTheAssetsOfAScopeOnlyIfItNamesThatScope() throws Exception {
    upload("root", "a-public --type rootfs --label docker_image=nginx");
    upload("root", "given --type rootfs --label team=web --label arch=aarch64");
    as("admin", DENIED, "asset label given docker_image=nginx");
    as("admin", DENIED, "asset label given --remove arch");
    upload("web", "b-relabelled --type rootfs");
    as("admin", 0, "asset label b-relabelled docker_image=nginx");
    as("admin", DENIED, "asset label b-relabelled assetmanagerd.scope=other");
    upload("web", "c-uploaded --type rootfs --label docker_image=nginx");
    upload("web", "web-kernel --type kernel --label assetmanagerd.scope=");
    String nginx = "'label_selector': {'docker_image': 'nginx'}";

    assertThat(query("'type': 'ASSET_TYPE_KERNEL'")).containsExactly("shared");
    assertThat(query(nginx + ", 'page_size': 1")).containsExactly("a-public");
    assertThat(query("'label_selector': {'docker_image': 'nginx', 'team': 'web'}"))
        .containsExactly("c-uploaded", "b-relabelled");
    as("admin", DENIED, "asset label c-uploaded --remove assetmanagerd.scope");
    as("root", 0, "asset label c-uploaded --remove assetmanagerd.scope");
    assertThat(query(nginx)).containsExactly("c-uploaded", "a-public");
  }

  @Test
  void teamCannotMakeItsImageTheOneOfAllVms() throws Exception {
    String shipping =
        "asset upload " + file() + " --type rootfs --id teams-shop --label docker_image=shop:1";
    upload("root", "public-shop --type rootfs --label docker_image=shop:1");
    assertThat(as("web", 0, shipping))
        .contains("metald will not get this asset", "belongs to a scope");

    as("root", 0, "asset label teams-shop --remove assetmanagerd.scope");
    as("root", 0, "image rollback shop:1");
    as("web", 0, shipping);
    assertThat(query("'label_selector': {'docker_image': 'shop:1'}"))
        .containsExactly("public-shop");
  }

  @Test
  void recommendedKernelIsSharedOrOfTheImagesTeam() throws Exception {
    upload("api", "z-kernel-of-api --type kernel");
    upload("root", "needs-kernel --type rootfs --label team=db");

    assertThat(as("root", 4, "vm create none --from needs-kernel")).contains("--kernel shared");
    assertThat(as("root", 4, "vm create none --from theirs")).contains("--kernel z-kernel-of-api");
  }

  @Test
  void assetWithOnlySomeLabelsOfTheScopeIsNotShared() throws Exception {
    upload("web", "staging --type rootfs");
    upload("web", "production --type rootfs --label env=prod");

    as("prod", DENIED, "asset get staging");
    as("prod", 0, "asset get shared");
    assertThat(as("prod", 0, "asset list --sort name"))
        .contains("production")
        .doesNotContain("staging");
    as("prod", 4, "asset get --name staging");
  }

  @Test
  void typesLimitWhatIsCreatedButNotWhatIsRead() throws Exception {
    String url = web.file("/vmlinux", SetFixture.bytes(1, 999));

    upload("images", "typed --type rootfs");
    as("images", 0, "asset get shared");
    assertThat(as("images", DENIED, "asset upload " + file() + " --type kernel"))
        .contains("the type kernel " + OUTSIDE);
    as("images", DENIED, "asset pull " + url + " --type kernel");
  }

  @Test
  void scopeWithoutLabelsMovesItsChannelButDeletesNothing() throws Exception {
    upload("mover", "moved --type rootfs --channel any/stable");
    upload("root", "unlabelled --type rootfs");

    as("mover", DENIED, "asset delete unlabelled");
    as("mover", DENIED, "asset label unlabelled a=b");
  }

  @Test
  void scopeWithoutLabelsAnswersNoQueryAndTakesNothingOfOthers() throws Exception {
    upload("mover", "movers-kernel --type kernel");
    upload("mover", "movers-image --type rootfs --label docker_image=redis --label team=api");
    upload("root", "given-to-api --type rootfs --label docker_image=redis --label team=api");
    upload("api", "not-movers --type rootfs");
    as("root", 0, "asset delete not-movers");
    String open = "{'metadata': {'name': 'open', 'type': 2, 'labels': {'team': 'api'}}}";
    String upload =
        HostFixture.ok(
                node.call(
                    "assetmanagerd.transfer.v1.TransferService/OpenUpload",
                    open.replace('\'', '"')))
            .getAsJsonObject("upload")
            .get("id")
            .getAsString();

    assertThat(query("'type': 'ASSET_TYPE_KERNEL'")).containsExactly("shared");
    assertThat(query("'label_selector': {'docker_image': 'redis', 'team': 'api'}"))
        .containsExactly("given-to-api");
    assertThat(query("'label_selector': {'docker_image': 'redis', 'assetmanagerd.scope': ''}"))
        .containsExactly("movers-image");
    as("mover", DENIED, "asset upload " + file() + " --type rootfs --id not-movers");
    as("mover", DENIED, "upload abort " + upload);
  }

  @Test
  void knowingTheBytesOfAnotherScopeShowsNothingOfItsAsset() throws Exception {
    Path same = file();
    as("api", 0, "asset upload " + same + " --type rootfs --name twin --id original");

    assertThat(as("web", 0, "asset upload " + same + " --type rootfs --name twin -o json"))
        .contains("\"web\"")
        .doesNotContain("original", "\"api\"");
    assertThat(as("web", 0, "asset upload " + same + " --type rootfs --name twin -o name"))
        .startsWith(as("web", 0, "asset list --name twin -o name"));
    as("web", DENIED, "asset upload " + same + " --type rootfs --id original");
    as("web", DENIED, "asset upload " + same + " --type rootfs --base original");
    as("web", DENIED, "set create disk=original");
  }

  @Test
  void idOfAnotherScopesDeletedAssetIsNeitherTakenNorPurged() throws Exception {
    upload("api", "reused --type rootfs");
    as("root", 0, "asset delete reused");

    as("web", DENIED, "asset upload " + file() + " --type rootfs --id reused");
    upload("root", "reused --type rootfs --label team=web");
    as("admin", DENIED, "asset delete reused --now");
    as("admin", 0, "asset delete reused");
  }

  @Test
  void idOfAPurgedAssetStaysWithItsScope() throws Exception {
    upload("api", "once-theirs --type rootfs");
    upload("root", "once-shared --type rootfs");
    as("root", 0, "asset delete once-theirs once-shared --now --yes");

    for (String id : List.of("once-theirs", "once-shared")) {
      HostFixture.soon(() -> as("root", 4, "asset get " + id));
      assertThat(as("web", DENIED, "asset upload " + file() + " --type rootfs --id " + id))
          .contains(OUTSIDE);
      as("web", DENIED, "set create vmlinux=shared --id " + id);
    }
    HostFixture.soon(() -> upload("api", "once-theirs --type rootfs"));
  }

  @Test
  void refusedDeletionNamesNothingOfAnotherScope() throws Exception {
    upload("web", "borrowed --type rootfs");
    as("root", 0, "set create --id hidden-set disk=borrowed --label team=api");
    upload("web", "former --type rootfs");
    as("root", 0, "channel move hidden/stable former");
    as("root", 0, "channel move hidden/stable theirs");

    assertThat(as("admin", DENIED, "asset delete borrowed")).doesNotContain("hidden");
    assertThat(as("admin", 0, "gc explain former")).doesNotContain("hidden");
    assertThat(as("admin", 0, "asset delete former --dry-run")).doesNotContain("hidden");
    assertThat(as("admin", 5, "asset delete former"))
        .contains("outside the caller's scope")
        .doesNotContain("hidden");
    as("admin", 4, "asset delete theirs --dry-run");
  }

  @Test
  void purgedAssetOfAnotherScopeIsNotExplained() throws Exception {
    upload("api", "purged --type rootfs");
    as("root", 0, "asset delete purged --now");

    HostFixture.soon(() -> assertThat(as("web", 4, "gc explain purged")).doesNotContain("root"));
  }

  @Test
  void deletedSetIsExplainedOnlyToItsOwnScope() throws Exception {
    as("root", 0, "set create --id was-of-api --name classified rootfs=theirs");
    as("web", 0, "set create --id was-of-web vmlinux=shared");
    as("root", 0, "asset delete was-of-api was-of-web --yes");

    assertThat(as("web", DENIED, "gc explain was-of-api")).doesNotContain("classified");
    as("web", 0, "gc explain was-of-web");
  }

  @Test
  void pullGetsTheLabelsAndMovesTheChannel() throws Exception {
    String url = web.file("/disk", SetFixture.bytes(2, 999));
    String pull = "asset pull " + url + " --type disk-image -o json --channel ";

    assertThat(as("api", 0, pull + "api/pulled")).contains("\"api\"");
    assertThat(as("web", 0, pull + "web/pulled")).contains("\"web\"").doesNotContain("\"api\"");
    as("web", DENIED, pull + "api/pulled");
  }

  @Test
  void pullDoesNotGetTheLoginsOfTheCluster() throws Exception {
    web.paths.put(
        "/v2/private/manifests/latest",
        call -> {
          boolean known =
              ("Basic " + LOGIN).equals(call.getRequestHeaders().getFirst("Authorization"));
          TestWeb.answer(call, known ? 404 : 401, new byte[0], "WWW-Authenticate", "Basic");
        });
    String pull = "asset pull oci://" + web.host() + "/private:latest";

    assertThat(as("root", 4, pull)).contains("status 404");
    assertThat(as("web", DENIED, pull)).contains("status 401", "--username");
    as("mover", DENIED, pull);
  }

  @Test
  void eachScopeHasItsOwnIdempotencyKeys() throws Exception {
    String move = "channel move api/keyed theirs --idempotency-key release-17";
    as("api", 0, move);

    as("web", DENIED, move);
    as("web", 0, "channel move web/keyed shared --idempotency-key release-17");
    assertThat(as("api", 0, move)).contains("theirs");
  }

  @Test
  void consoleLearnsTheScopeButNoFiguresOfTheCluster() throws Exception {
    assertThat(call("web", "assetmanagerd.console.v1.ConsoleService/GetOverview", "{}"))
        .contains("\"scope\":{\"labels\":{\"team\":\"web\"},\"channels\":[\"web/*\"]}")
        .doesNotContain("samples");
  }

  @Test
  void forkInheritsLabelsAndItsSavesAreListedOnlyOnRequest() throws Exception {
    upload("root", "app-image --type rootfs --name app --channel app/stable");
    as("root", 0, "vm create first --from app/stable --kernel shared --label a=1 --label b=1");
    as("root", 0, "vm create second --from vm:first --label b=2");
    as("root", 0, "vm create third --label b=3 --from " + head("first"));

    assertThat(as("root", 0, "vm get first"))
        .containsPattern("channel +app/stable")
        .containsPattern("image name +VM files for app");
    assertThat(as("root", 0, "vm get second")).contains("a=1,b=2");
    assertThat(as("root", 0, "vm get third")).contains("a=1,b=3");
    for (String list : List.of("asset list --label a=1", "asset list --label a=1 --sort size")) {
      assertThat(as("root", 0, list)).doesNotContain(" set ");
      assertThat(as("root", 0, list + " --saves")).contains(" set ");
      assertThat(as("root", 0, list + " -o json")).contains("ASSET_TYPE_SET");
    }
  }

  private String head(String vm) throws Exception {
    return HostFixture.ok(
            node.call("assetmanagerd.set.v1.SetService/GetSet", "{\"id\": \"vm:" + vm + "\"}"))
        .getAsJsonObject("asset")
        .get("id")
        .getAsString();
  }

  private List<String> query(String fields) throws Exception {
    String request = "{" + fields.replace('\'', '"') + "}";
    return HostFixture.ok(node.call("asset.v1.AssetManagerService/QueryAssets", request))
        .getAsJsonArray("assets")
        .asList()
        .stream()
        .map(asset -> asset.getAsJsonObject().get("id").getAsString())
        .toList();
  }

  private String call(String caller, String method, String request) throws Exception {
    String token = Files.readAllLines(directory.resolve(caller)).getFirst();
    return node.call(method, request.replace('\'', '"'), Map.of("authorization", "Bearer " + token))
        .body();
  }

  private void upload(String caller, String idAndOptions) throws Exception {
    String name = idAndOptions.contains("--name") ? "" : " --name " + idAndOptions.split(" ", 2)[0];
    as(caller, 0, "asset upload " + file() + name + " --id " + idAndOptions);
  }

  /** Large enough for the command to look for an asset with the same bytes. */
  private Path file() throws Exception {
    byte[] bytes = new byte[70_000];
    random.nextBytes(bytes);
    return Files.write(Files.createTempFile(directory, "file", ""), bytes);
  }

  @CanIgnoreReturnValue
  private String as(String caller, int exitCode, String line) {
    return execute(
        exitCode,
        "%s --endpoint=%s --token-file=%s"
            .formatted(line, node.address(), directory.resolve(caller)));
  }

  private static String execute(int exitCode, String line) {
    String[] arguments = line.split(" ", -1);
    StringWriter all = new StringWriter();
    int found =
        Main.commandLineFor(arguments)
            .setOut(new PrintWriter(all))
            .setErr(new PrintWriter(all))
            .execute(arguments);
    assertThat(found).as("%s: %s", line, all).isEqualTo(exitCode);
    return all.toString();
  }
}
