package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class SetCommandsTest {
  @TempDir static Path home;
  private static RolloutNode cli;
  @TempDir Path in;
  @TempDir Path out;

  @BeforeAll
  static void start() throws IOException {
    cli = new RolloutNode(home, Map.of("MAX_ASSET_SIZE", "32MiB"));
    cli.upload("k", "r");
  }

  @AfterAll
  static void stop() {
    cli.close();
  }

  @BeforeEach
  void fill() throws IOException {
    Files.writeString(in.resolve("a"), "a of " + in);
    Files.writeString(in.resolve("a.part"), "another file");
  }

  private static void printsTheBytesThatItStores(String command) throws IOException {
    String before = cli.ok("asset list -o name");
    String printed = cli.run(command + " --print-manifest").out();
    assertThat(cli.ok("asset list -o name")).isEqualTo(before);
    assertThat(Files.readString(cli.blob(cli.ok(command + " -o name")))).isEqualTo(printed);
  }

  @Test
  void hostsHaveAPercentageOfASet() {
    cli.ok("set create k=k r=r --id spread");

    assertThat(cli.ok("asset prefetch spread")).contains("100%");
    assertThat(cli.ok("asset where spread")).contains("100%");
    assertThat(cli.ok("asset where spread -o csv")).contains(" B,");
    assertThat(cli.ok("asset where k")).contains("10 B");
  }

  @Test
  void printedManifestIsTheStoredOne() throws IOException {
    printsTheBytesThatItStores(
        "set create z=k b=name:r.img --shared z --extend b=1MiB --empty d=1GiB");
    printsTheBytesThatItStores("set upload " + in + " --require monitor=q --require arch=x86_64");
    printsTheBytesThatItStores("set upload " + in + " --snapshot --empty d=1GiB");
  }

  @Test
  void downloadedSetUploadsAsTheSame() throws IOException {
    Files.createFile(in.resolve("nothing"));
    cli.ok(
        "set upload "
            + in
            + " --id one --channel one/stable --shared a --extend a.part=1MiB --empty d=1GiB --require monitor=q");
    cli.ok("set download one/stable --to " + out);
    cli.ok("set download one --to " + out);
    assertThat(out.resolve("set.json")).hasSameBinaryContentAs(cli.blob("one"));
    Files.writeString(
        out.resolve("set.json"), Files.readString(cli.blob("one")), StandardCharsets.UTF_16);

    cli.ok("set upload " + out + " --id two");

    assertThat(cli.blob("two")).hasSameBinaryContentAs(cli.blob("one"));
    Files.delete(out.resolve("a"));
    cli.refuses("set upload " + out, 2, "\"a\" is missing");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void downloadKeepsADiskThatAVmHasWrittenTo(boolean packed) throws IOException {
    Files.writeString(in.resolve("disk"), "image");
    String id = cli.ok("set upload " + in + " -o name --packed=" + packed);
    String download = "set download " + id + " --to " + out;
    cli.ok(download);
    Files.delete(out.resolve("a"));

    try (FileChannel vmm = FileChannel.open(out.resolve("disk"), StandardOpenOption.WRITE)) {
      cli.ok(download);
      assertThat(out.resolve("a")).hasSameBinaryContentAs(in.resolve("a"));
      assertThat(out.resolve("a.part")).hasSameBinaryContentAs(in.resolve("a.part"));
      vmm.write(StandardCharsets.UTF_8.encode("guest"));
    }
    Files.delete(out.resolve("a"));

    cli.refuses(download, 5, "disk", "is not overwritten");
    assertThat(out.resolve("disk")).hasContent("guest");
    assertThat(out.resolve("a")).doesNotExist();
  }

  @Test
  void blocksOfTheBaseAreNotSent() throws IOException {
    byte[] bytes = new byte[5 << 20];
    new Random(1).nextBytes(bytes);
    Files.write(in.resolve("z"), bytes);
    cli.ok("set upload " + in + " --id old");
    bytes[0]++;
    Files.write(in.resolve("z"), bytes);

    assertThat(cli.run("set upload " + in + " --id new --base old --progress plain").err())
        .contains("100%", "5.0 MiB reused");
    cli.ok("set download new --to " + out);
    assertThat(out.resolve("z")).binaryContent().isEqualTo(bytes);
  }

  @Test
  void variantsAreJoinedAndChosen() {
    cli.ok("set create f=k --id v1 --require monitor=one");
    cli.ok("set create f=r --id v2 --require monitor=two");
    cli.ok("set create --variant v1 v2 --id both");

    assertThat(cli.ok("set get both"))
        .contains("variant 2 requires monitor=two")
        .containsPattern("f +2 +10 B +copied +r");
    cli.refuses("set download both --to " + out, 2, "--variant: must be from 1 to 2");
    cli.ok("set download both --variant 2 --to " + out);
    cli.refuses("set download v1 --to " + out, 5, "another set");
    assertThat(out.resolve("f")).hasContent("bytes of r");
  }

  @Test
  void preparedDirectoryHasItsDisksAndUploadsWithThem() {
    Path vm = cli.node.vmRoot().resolve("vm");
    cli.ok("set create f=k --id vm --require monitor=q --empty d=16MiB");

    assertThat(
            cli.ok("asset prepare vm --monitor q --extend f=1MiB --empty e=16MiB --target " + vm))
        .contains(vm + "/d", vm + "/e", vm + "/f");
    assertThat(vm.resolve("f")).hasSize(1 << 20);
    cli.ok("set upload " + vm + " --snapshot --id paused");
    assertThat(cli.ok("set get paused -o name").lines()).containsExactly("d", "e", "f");
    assertThat(cli.ok("set get paused")).contains("monitor=q").doesNotContain("empty");
  }

  @Test
  void memoryWithHolesIsNoSnapshotUnlessTheUserSaysSo() throws IOException {
    for (String name : List.of("disk", "memory")) {
      try (var file = new RandomAccessFile(in.resolve(name).toFile(), "rw")) {
        file.write(1);
        file.setLength(1 << 20);
      }
    }
    String upload = "set upload " + in + " --snapshot";

    cli.refuses(upload, 2, "\"memory\" has holes", "--assume-consistent");
    cli.refuses(upload + " --packed", 2, "\"memory\" has holes");
    cli.ok(upload + " --assume-consistent");

    Files.write(in.resolve("memory"), new byte[1 << 20]);
    cli.ok(upload);
  }

  @Test
  void filesOfASnapshotStaySecret() throws IOException {
    cli.ok("set upload " + in + " --snapshot --id secret --label of=secret");
    String member = cli.ok("asset list --type snapshot-file --label of=secret --name a -o name");
    Files.writeString(out.resolve("replaced"), "public");
    Files.writeString(out.resolve("resumed.part"), "a of");

    cli.ok("set download secret --to " + out);
    for (String name : List.of("new", "replaced", "resumed")) {
      cli.ok("asset download " + member + " --to " + out.resolve(name));
    }

    for (String name : List.of("a", "new", "replaced", "resumed")) {
      assertThat(Files.getPosixFilePermissions(out.resolve(name)))
          .as(name)
          .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }
    cli.refuses("set upload " + out, 2, "is secret; add --snapshot");
  }

  @Test
  void commandsForAssetsTakeASet() {
    cli.ok("set upload " + in + " --id s --label of=s");
    String member = cli.ok("asset list --type set-file --label of=s --name a -o name");

    assertThat(cli.ok("asset list --type set -o name").lines()).contains("s").doesNotContain("k");
    assertThat(cli.ok("gc explain " + member)).containsPattern("set \"?s\\b");
    cli.ok("asset delete s");
    cli.ok("asset undelete s");
    cli.ok("asset delete --label of=s --yes");
    cli.ok("asset undelete --label of=s --yes");
    assertThat(cli.ok("asset get s")).containsPattern("Files: +a, a.part");
    cli.ok("set download s --to " + out);
  }

  @Test
  void badInputIsNamed() throws IOException {
    cli.refuses("set create k", 2, "\"k\" is not NAME=ID");
    cli.refuses("set create a=k a=r", 2, "two files");
    cli.refuses("set create ../a=k", 2, "../a");
    cli.refuses("set create a=absent", 4, "absent");
    cli.refuses("set create a=k --shared b", 2, "--shared", "[a]");
    cli.refuses("set create a=k --shared a --extend a=1GiB", 2, "only once");
    cli.refuses("set create a=k --empty d=10G", 2, "10G");
    cli.refuses("set create a=k --require arch=amd64,monitor=q", 2, "one KEY=VALUE");
    cli.refuses("vm save web memory=a --diff a", 2, "--diff", "--socket PATH --allow-diff");
    cli.refuses("vm save web memory=a --shared a", 2, "--shared", "[memory]");
    cli.refuses("vm save web memory --socket api.socket", 2, "--socket", "leave out files");
    cli.refuses("vm save web --allow-diff", 2, "--allow-diff", "--socket");
    cli.refuses("vm pending", 5, "call the agent");
    Files.writeString(in.resolve("set.json"), "{");
    cli.refuses("set upload " + in, 2, "set.json");
    Files.createSymbolicLink(out.resolve("link"), in.resolve("a"));
    cli.refuses("set upload " + out, 2, "link is not a regular file");
    cli.ok("set create link=k --id link");
    cli.refuses("set download link --to " + out, 1, "link: is not a regular file");
    assertThat(out.resolve("set.json")).doesNotExist();
  }
}
