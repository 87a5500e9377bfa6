package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import com.google.gson.JsonParser;
import dev.assetmanagerd.rootfs.Ext4Writer;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Images as docker, skopeo, qemu-img, tar and zip write them. */
class AssetImportTest extends PullFixture {
  @BeforeAll
  void makeADisk() throws Exception {
    shell(
        "mkdir files && head -c 300000 /dev/urandom >files/data && mke2fs -q -t ext4 -d files disk.raw 20M && qemu-img convert -O qcow2 disk.raw disk.qcow2");
  }

  private String importing(String file) {
    return "asset import --temp-dir "
        + directory.resolve("node/cache")
        + " "
        + directory.resolve(file);
  }

  private String checksum(String reference) {
    return JsonParser.parseString(run(0, "asset get -o json " + reference))
        .getAsJsonObject()
        .getAsJsonObject("asset")
        .get("checksum")
        .getAsString();
  }

  @BeforeEach
  void makeRoomForTemporaryFiles() throws IOException {
    Files.createDirectories(directory.resolve("node/cache"));
  }

  @AfterEach
  void noArchiveAndNoTemporaryFileIsLeft() {
    await()
        .untilAsserted(
            () ->
                assertThat(run(0, "asset list -o name") + run(0, "asset deleted -o name"))
                    .doesNotContain("import-"));
    assertThat(directory.resolve("node/cache").toFile().list())
        .noneMatch(name -> name.startsWith("assetmanagerd-upload"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cp disk.qcow2 in",
        "qemu-img convert -c -O qcow2 disk.raw in",
        "xz -1c disk.qcow2 >in",
        "tar --format=oldgnu -Sczf in disk.raw",
        "tar --format=posix -Scf in disk.raw files",
        "python3 -m zipfile -c in disk.raw",
        "qemu-img convert -O vmdk -o subformat=streamOptimized disk.raw d.vmdk && tar -cf in d.vmdk files",
        "qemu-img convert -O vhdx disk.raw in",
        "qemu-img convert -O vdi disk.raw in",
        "qemu-img convert -O vpc -o force_size disk.raw in",
        "cp disk.raw in"
      })
  void diskBecomesWhatQemuImgMakesOfIt(String making) throws Exception {
    shell("rm -f in && " + making);

    assertThat(run(0, importing("in") + " --channel disk/stable")).contains("rootfs");

    assertThat(checksum("disk/stable"))
        .isEqualTo(
            shell("qemu-img convert -O raw disk.qcow2 converted && sha256sum converted")
                .substring(0, 64));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "qemu-img create -q -f qcow2 -F raw -b disk.raw in | 2 | backing file",
        "qemu-img create -q -f qcow2 -o data_file=data.raw in 1M | 2 | data file",
        "qemu-img create -q -f vmdk -o subformat=monolithicFlat in 1M | 2 | data file",
        "qemu-img create -q -f qed -F raw -b disk.raw in | 2 | backing file",
        "head -c -1000 disk.qcow2 >in | 8 | cut off",
        "head -c 200000 disk.qcow2 >in | 8 | cut off",
        "xz -1c disk.qcow2 >x && head -c 9000 x >in | 8 | cannot be unpacked",
        "tar -cf x disk.raw && head -c 900000 x >in | 8 | cut off",
        "python3 -m zipfile -c x disk.raw && head -c -100 x >in | 8 | cut off",
        "head -c 9000000 disk.raw >in | 8 | copy it again",
        "tar -cf in disk.raw disk.qcow2 | 2 | 2 disks",
        "echo 1 >a && echo 2 >b && tar -cf x a b disk.raw && head -c 2048 x >in | 8 | cut off",
        "tar -cf x disk.raw && head -c 300 x >in | 8 | cut off",
        "echo '<html>' >in | 2 | download",
        "cp disk.qcow2 in && qemu-img resize -q in 1T | 2 | size_bytes"
      })
  void wrongFileIsRefusedAndLeavesNothing(String making, int exitCode, String words)
      throws Exception {
    shell("rm -f in && " + making);
    String before = run(0, "asset list -o name");

    assertThat(run(exitCode, importing("in"))).contains(words);

    assertThat(run(0, "asset list -o name")).isEqualTo(before);
  }

  @Test
  void urlIsFetchedHereAndChecked() throws Exception {
    byte[] qcow2 = Files.readAllBytes(directory.resolve("disk.qcow2"));
    other.file("/cloud.qcow2", qcow2);
    String url = "http://" + other.host() + "/cloud.qcow2";

    assertThat(run(2, "asset pull " + url)).contains("asset import");
    assertThat(run(8, "asset import " + url + " --checksum " + "0".repeat(64)))
        .contains("checksum");
    assertThat(run(5, "asset import " + url + "-missing")).contains("404");
    assertThat(run(0, "asset import " + url + " --checksum " + TestWeb.sha256(qcow2)))
        .contains("cloud");
  }

  @Test
  void ociArchiveGivesWhatAPullGives() throws Exception {
    assumeThat(Ext4Writer.problem()).isEmpty();
    web.file("/v2/", new byte[0]);
    web.index("app", "amd64");
    shell(
        "skopeo copy -q --insecure-policy --src-tls-verify=false --preserve-digests docker://"
            + web.host()
            + "/app oci-archive:oci.tar:app:1");
    run(0, "asset pull " + web.host() + "/app --id pulled");

    assertThat(run(0, importing("oci.tar") + " --channel app/stable")).contains("app:1");

    assertThat(checksum("app/stable")).isEqualTo(checksum("pulled"));
  }

  @Test
  void dockerArchiveCanBeImportedAgainButNotCutOrDamaged() throws Exception {
    assumeThat(Ext4Writer.problem()).isEmpty();
    shell(
        """
        umoci init --layout layout && umoci new --image layout:2 && umoci insert --rootless --image layout:2 files /files
        skopeo copy -q --insecure-policy oci:layout:2 docker-archive:docker.tar:saved:2
        gzip -k docker.tar && head -c 1500 docker.tar >cut.tar && mkdir parts && tar -xf docker.tar -C parts
        layer=$(cd parts && echo *.tar) && tar -cf lacking.tar -C parts --exclude $layer .
        chmod u+w parts/$layer && printf damaged-here | dd of=parts/$layer bs=1 seek=9000 conv=notrunc status=none && tar -cf damaged.tar -C parts .
        """);
    assertThat(run(8, importing("damaged.tar"))).contains("SHA-256");
    assertThat(run(5, importing("lacking.tar"))).contains("the archive lacks");
    assertThat(run(8, importing("cut.tar"))).contains("cut off");
    shell(": >empty.tar");
    assertThat(run(2, importing("empty.tar") + " --init")).contains("has failed");

    assertThat(run(0, importing("docker.tar.gz") + " --id saved")).contains("saved:2");
    assertThat(run(0, importing("docker.tar") + " --id saved --progress none")).doesNotContain("%");

    assertThat(run(5, importing("docker.tar") + " --id saved --free-space 2MiB"))
        .contains("exists");
    assertThat(run(2, "asset pull archive://saved")).contains("import-");
  }
}
