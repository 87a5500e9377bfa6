package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Disks as qemu-img, sfdisk, tar and zip write them. */
class AssetImportTest extends ImportFixture {
  @BeforeAll
  void makePartitionedDisks() throws Exception {
    shell(
        "for label in gpt dos; do truncate -s 4M $label.raw && echo 2048,4096 | sfdisk -q -X $label $label.raw; done");
    shell("qemu-img convert -O raw disk.qcow2 converted");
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
        "qemu-img convert -O vpc -o subformat=fixed,force_size disk.raw in",
        "tar -g increments -cf in files disk.raw",
        "echo 1 >initrd.img && tar -cf in initrd.img disk.raw",
        "echo {} >manifest.json && tar -cf in manifest.json disk.qcow2",
        "cp disk.raw in"
      })
  void diskBecomesWhatQemuImgMakesOfIt(String making) throws Exception {
    shell("rm -f in && " + making);

    assertThat(run(0, importing("in") + " --channel disk/stable")).contains("rootfs");

    assertThat(checksum("disk/stable")).isEqualTo(sha256("converted"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "qemu-img create -q -f qcow2 -F raw -b disk.raw in | 2 | backing file",
        "qemu-img create -q -f qcow2 -o data_file=data.raw in 1M | 2 | data file",
        "qemu-img create -q -f vmdk -o subformat=monolithicFlat in 1M | 2 | data file",
        "qemu-img create -q -f qed -F raw -b disk.raw in | 2 | backing file",
        "head -c -1000 disk.qcow2 >in | 8 | truncated",
        "head -c 200000 disk.qcow2 >in | 8 | truncated",
        "xz -1c disk.qcow2 >x && head -c 9000 x >in | 8 | cannot be unpacked",
        "tar -cf x disk.raw && head -c 900000 x >in | 8 | truncated",
        "python3 -m zipfile -c x disk.raw && head -c -100 x >in | 8 | truncated",
        "head -c 2000000 disk.raw >in | 8 | copy it again",
        "tar -cf in disk.raw disk.qcow2 | 2 | 2 disks",
        "echo 1 >a && echo 2 >b && tar -cf x a b disk.raw && head -c 2048 x >in | 8 | truncated",
        "tar -cf x disk.raw && head -c 300 x >in | 8 | truncated",
        "head -c 2M gpt.raw >in | 8 | truncated",
        "qemu-img convert -O vpc -o subformat=fixed gpt.raw x && head -c 2M x >in | 8 | truncated",
        "qemu-img create -q -f vpc -o subformat=fixed x 2M && tail -c 1M x >in | 8 | VHD is truncated",
        "python3 -m zipfile -c in files/data && dd if=/dev/zero of=in seek=9 count=1 conv=notrunc | 8 | wrong checksum",
        "mkdir -p boot && cp files/data boot/initramfs-6.img && tar -cf in boot files | 2 | no file that is named like a disk",
        "echo '<html>' >in | 2 | download",
        "cp disk.qcow2 in && qemu-img resize -q in 1T | 2 | size_bytes"
      })
  void wrongFileIsRefusedAndLeavesNothing(String making, int exitCode, String words)
      throws Exception {
    shell("rm -f in && " + making);

    assertThat(rejected(exitCode, importing("in"))).contains(words);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "cp disk.qcow2 in | asset import",
        "tar -cf in files | asset import",
        "gzip -1c disk.raw >in | --decompress",
        "head -c 2000000 disk.raw >in | truncated",
        "echo '<html>' >in | download"
      })
  void rootFileSystemThatNoVmCanUseIsNotUploaded(String making, String words) throws Exception {
    shell("rm -f in && " + making);

    assertThat(run(5, "asset upload --type rootfs --id unusable " + directory.resolve("in")))
        .contains(words);
    run(4, "asset get unusable");
  }

  @ParameterizedTest
  @CsvSource({
    "kernel, cp disk.raw in",
    "kernel, cp disk.qcow2 in",
    "kernel, printf 070701 >in",
    "rootfs, { head -c 56 /dev/zero; printf ARMd; head -c 999 /dev/zero; } >in"
  })
  void fileOfAnotherTypeIsNotUploaded(String type, String making) throws Exception {
    shell("rm -f in && " + making);

    assertThat(run(5, "asset upload --id mixed --type " + type + " " + directory.resolve("in")))
        .contains("no VM can use it with the type " + type);
    run(4, "asset get mixed");
  }

  @Test
  void importDeletesOnlyItsOwnAssetIfTheMoveIsRefusedAfterTheUpload() throws Exception {
    run(0, importing("disk.raw") + " --type disk-image --channel typed/disk");
    String late = importing("disk.raw") + " --type rootfs --id late";

    run(5, late + " --channel typed/disk");
    run(4, "asset get late");

    run(0, late);
    run(5, late + " --channel typed/disk");
    run(0, "asset get late");

    String unnamed = importing("disk.raw") + " --type rootfs --label id=none";
    run(0, unnamed);
    run(5, unnamed + " --channel typed/disk");
    assertThat(run(0, "asset list --label id=none -o name")).hasLineCount(1);
  }

  @Test
  void setRefusesAWebPageUnlessItsNameSaysSo() throws Exception {
    shell("mkdir pages && echo '<html><body>Not Found' >pages/vmlinux");
    String upload = "set upload " + directory.resolve("pages");
    for (String option : List.of("", " --packed")) {
      assertThat(rejected(5, upload + option)).contains("vmlinux", "an HTML page");
    }

    shell("mv pages/vmlinux pages/README.html");
    run(0, upload);
  }

  @Test
  void squashfsIsAcceptedOnlyWithItsPadding() throws Exception {
    // The magic number, and a size of 5000 bytes.
    shell(
        "{ printf hsqs; head -c 36 /dev/zero; printf '\\x88\\x13'; } >squashed && truncate -s 5000 squashed");
    assertThat(rejected(5, importing("squashed"))).contains("truncate -s %4096 FILE");

    shell("mkdir set && ln squashed set/root");
    String upload = "set upload " + directory.resolve("set");
    for (String option : List.of("", " --packed")) {
      assertThat(rejected(5, upload + option)).contains("root", "truncate -s %4096 FILE");
    }

    shell("truncate -s %4096 squashed");
    run(0, upload);
    assertThat(run(0, importing("squashed"))).doesNotContain("warning");
  }

  @ParameterizedTest
  @CsvSource({
    "--warm --hosts nobody, nobody",
    "--idempotency-key k, --id",
    "--checksum=, empty",
    "--checksums=, empty"
  })
  void importWithARefusedOptionLeavesNothing(String options, String words) throws Exception {
    assertThat(rejected(2, importing("disk.raw ") + options)).contains(words);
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
  void cloudImageIsVerifiedWithItsChecksumList() throws Exception {
    shell(
        "cp disk.qcow2 'cloud+1 a.img' && sha256sum -b cloud+* disk.raw >SUMS && sha512sum --tag cloud+* >TAGGED");
    other.file("/v1/cloud+1 a.img", Files.readAllBytes(directory.resolve("disk.qcow2")));
    other.file("/v1/disk.raw", new byte[4096]);
    other.file("/v1/SUMS", Files.readAllBytes(directory.resolve("SUMS")));
    String site = "http://" + other.host() + "/v1/";
    String image = "asset import " + site + "cloud+1%20a.img --checksums ";

    run(0, image + site + "SUMS --id listed");
    run(0, image + directory.resolve("TAGGED"));

    assertThat(checksum("listed")).isEqualTo(sha256("converted"));
    assertThat(rejected(8, "asset import %sdisk.raw --checksums %1$sSUMS".formatted(site)))
        .contains(sha256("disk.raw"));
    assertThat(rejected(5, importing("disk.qcow2") + " --checksums " + site + "SUMS"))
        .contains("--checksums: the list has no SHA-256 or SHA-512 for \"disk.qcow2\"");
    assertThat(rejected(5, image + site + "missing")).contains("--checksums: ", "404");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"http://me:secret@%s/own.img", "http://%s/own.img?X-Amz-Signature=secret"})
  void urlWithASecretLeadsToTheCommandThatAcceptsIt(String form) throws Exception {
    other.file("/own.img", Files.readAllBytes(directory.resolve("disk.raw")));
    String url = form.formatted(other.host());

    assertThat(run(2, "asset pull " + url))
        .contains("\"asset import\"")
        .doesNotContain("secret@", "=secret");
    assertThat(run(0, "asset import -o json " + url)).contains("own.img").doesNotContain("secret");
  }

  @ParameterizedTest
  @CsvSource({
    "whole.raw, cat gpt.raw, false",
    "whole.raw, cat dos.raw, false",
    "without-backup.raw, head -c 3M gpt.raw, true",
    "short.raw, head -c 2M dos.raw, true",
    "without-footer.vhd, cat files/data, true",
    "without-end.tar, tar -b1 -c gpt.raw | head -c -1024, true"
  })
  void diskThatMayBeShortOnPurposeGetsAWarning(String file, String making, boolean warns)
      throws Exception {
    shell(making + " >" + file);

    String output = run(0, importing(file) + " --type disk-image");

    assertThat(output.contains("may be truncated")).as(output).isEqualTo(warns);
  }

  @Test
  void disksOfAnOvaAreListedAndEachCanBePicked() throws Exception {
    shell(
        """
        echo '<Envelope/>' >vm.ovf
        qemu-img convert -O vmdk -o subformat=streamOptimized disk.raw vm-disk1.vmdk
        qemu-img convert -O vmdk -o subformat=streamOptimized gpt.raw vm-disk2.vmdk
        tar --format=ustar -cf vm.ova vm.ovf vm-disk?.vmdk && python3 -m zipfile -c vm.zip vm.ova
        """);

    List<String> options = suggested("--disk", rejected(2, importing("vm.ova")));
    run(0, importing("vm.ova") + " --id first " + options.getFirst());
    run(0, importing("vm.zip") + " --id second " + options.get(1));

    assertThat(checksum("first")).isEqualTo(sha256("disk.raw"));
    assertThat(checksum("second")).isEqualTo(sha256("gpt.raw"));
    assertThat(rejected(2, importing("vm.ova") + " --disk third")).contains(options);
    assertThat(rejected(2, importing("disk.qcow2") + " --disk third")).contains("only one disk");
    assertThat(rejected(2, importing("disk.qcow2") + " --image app"))
        .contains("no container images");
  }

  @Test
  void listedNamesAreQuotedForTheShell() throws Exception {
    shell("touch 'my disk.raw' '$HOME.raw' && tar -cf names.tar my*.raw *HOME.raw");

    assertThat(suggested("--disk", rejected(2, importing("names.tar"))))
        .containsExactly("--disk '$HOME.raw'", "--disk 'my disk.raw'");
  }

  @Test
  void diskAboveTheLimitIsAcceptedWithTheSuggestedSettings() throws Exception {
    shell("cp disk.qcow2 large && qemu-img resize -q large 40M");
    String prefix = "UNKEY_ASSETMANAGERD_";

    startNode(
        suggested(prefix, rejected(2, importing("large"))).stream()
            .map(setting -> setting.substring(prefix.length()))
            .toArray(String[]::new));

    assertThat(run(0, importing("large"))).contains("rootfs");
  }
}
