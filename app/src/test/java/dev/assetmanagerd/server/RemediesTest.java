package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.testsupport.FakeFirecracker.Mishap;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Follows the documented remedy of each refusal of a save or prepare to success. {@link
 * RemedyCoverageTest} checks that no reason is missing.
 */
@Tag("slow")
class RemediesTest extends VmFixture {
  private static final String COMPLETE = ", 'assumeComplete': true";

  private static final String CHANGES =
      ", 'files': [{'name': 'memory', 'source': 'saved', 'diff': true}, {'name': 'state'}]";

  private static void assertRefused(ErrorReason reason, HttpResponse<String> answer)
      throws IOException {
    assertThat(reason(answer)).as(answer.body()).isEqualTo(reason.name());
  }

  private static String at(TestAgent agent, String directory) {
    return ", 'directory': '" + vm(agent, directory) + "'";
  }

  /** Adopts a paused guest's directory, saves it, and returns what another directory then gets. */
  private static String rescue(TestAgent agent, String name, String directory) throws Exception {
    soon(() -> ok(call(agent, "Create", name, at(agent, directory))));
    save(agent, name, PAUSED + RELEASE);
    return begin(agent, name, name);
  }

  @Test
  void prepareSucceedsOnceItsRequestIsCorrected() throws Exception {
    TestAgent agent = agent("wrong");
    assertRefused(ErrorReason.VM_NOT_FOUND, prepareVm(agent, "web", "one", ""));
    createVm(agent, "web", "");
    assertRefused(
        ErrorReason.NOT_AN_AGENT,
        node.call("assetmanagerd.vm.v1.VmService/PrepareVm", "{\"name\": \"web\"}"));
    assertRefused(
        ErrorReason.DIRECTORY_FORBIDDEN,
        call(agent, "Prepare", "web", ", 'targetPath': '" + agent.directory + "'"));
    begin(agent, "web", "one");

    assertRefused(ErrorReason.VM_OWNED, prepareVm(agent, "web", "two", ""));
    Files.writeString(vm(agent, "one/disk"), "work");
    save(agent, "web", RELEASE);
    createVm(agent, "other", "");
    assertRefused(ErrorReason.DIRECTORY_IN_USE, prepareVm(agent, "other", "one", ""));
    begin(agent, "other", "new");
    assertThat(begin(agent, "web", "two")).isEqualTo("boot work");

    Files.writeString(vm(agent, "two/vm-settings.img"), "edited");
    save(agent, "web", RELEASE);
    String settings = ", 'settings': {'user': '7'}";
    assertRefused(ErrorReason.SETTINGS_UNUSABLE, prepareVm(agent, "web", "three", settings));
    ok(prepareVm(agent, "web", "three", settings + ", 'replaceSettings': true"));
  }

  @Test
  void prepareSucceedsOnceItsAssetAndSessionExist() throws Exception {
    TestAgent agent = agent("assets");
    assertRefused(ErrorReason.ASSET_NOT_FOUND, agent.prepare("kernel"));
    byte[] kernel = upload("kernel", 100);
    Files.delete(blob(asset("kernel")));
    node.run("gc", "sweep");
    assertRefused(ErrorReason.ASSET_UNUSABLE, agent.prepare("kernel"));
    upload("kernel", kernel);
    ok(agent.prepare("kernel"));

    String header = "Assetmanager-Session";
    String holder = ", 'preparedFor': 'vm'";
    assertRefused(
        ErrorReason.SESSION_NOT_FOUND,
        prepare(agent, "kernel", "leased", holder, header, "01ARZ3NDEKTSV4RRFFQ69G5FAV"));
    String session = agent.run("session", "open", "assets", "-o", "name").strip();
    ok(prepare(agent, "kernel", "leased", holder, header, session));
  }

  @Test
  void saveSucceedsOnceItsFilesAreCorrected() throws Exception {
    TestAgent agent = agent("files");
    createVm(agent, "files", ", 'monitor': 'firecracker 1.16'");
    begin(agent, "files", "one");
    Path state = vm(agent, "one/state");
    assertRefused(ErrorReason.FILE_NOT_FOUND, call(agent, "Save", "files", PAUSED));
    pause(agent, "one", "1");
    assertRefused(ErrorReason.SNAPSHOT_UNVERIFIED, call(agent, "Save", "files", CHANGES));
    ok(call(agent, "Save", "files", PAUSED));

    Files.write(vm(agent, "one/data"), bytes(1, MIB));
    assertRefused(ErrorReason.FILE_NOT_SAVED, call(agent, "Save", "files", PAUSED));
    ok(call(agent, "Save", "files", PAUSED + ", 'omit': ['data']"));
    Files.delete(vm(agent, "one/data"));

    pause(agent, "one", "2");
    Path link = Files.createLink(agent.directory.resolve("link"), state);
    assertRefused(ErrorReason.FILE_UNREADABLE, call(agent, "Save", "files", PAUSED));
    Files.delete(state);
    Files.copy(link, state);
    ok(call(agent, "Save", "files", PAUSED));

    pause(agent, "one", "3");
    resize(state, 0);
    assertRefused(ErrorReason.FILE_INCOMPLETE, call(agent, "Save", "files", PAUSED));
    Files.writeString(state, "3");
    ok(call(agent, "Save", "files", PAUSED));

    pause(agent, "one", "4");
    save(agent, "files", PAUSED + RELEASE);
    assertThat(begin(agent, "files", "two")).isEqualTo("resume 4");
  }

  @Test
  void runningVmIsSavedOnceItsVmmIsNamedAndLeftAlone() throws Exception {
    TestAgent agent = agent("live");
    createVm(agent, "live", "");
    begin(agent, "live", "one");
    String socket = ", " + LIVE;
    assertRefused(ErrorReason.VMM_UNREACHABLE, call(agent, "Save", "live", socket));
    try (var vmm = new FakeFirecracker(vm(agent, "one"), "api.socket", bytes(1, PAGE))) {
      vmm.attach("disk");
      Files.writeString(vm(agent, "one/disk"), "work");
      assertRefused(ErrorReason.VM_RUNNING, call(agent, "Save", "live", ""));

      vmm.mishaps = request -> request.startsWith("PUT") ? Mishap.FAIL : Mishap.NONE;
      assertRefused(ErrorReason.VMM_FAILED, call(agent, "Save", "live", socket));
      vmm.mishaps = _ -> Mishap.NONE;

      vmm.answers =
          (request, answer) -> {
            vmm.setPaused(vmm.isPaused() && !request.startsWith("PUT"));
            return answer;
          };
      assertRefused(ErrorReason.SNAPSHOT_INCONSISTENT, call(agent, "Save", "live", socket));
      vmm.answers = (_, answer) -> answer;

      agent.run("vm", "save", "live", "--socket", "api.socket", "--allow-diff", "--release");
      assertThat(vmm.isPaused()).isTrue();
    }
    assertThat(begin(agent, "live", "two")).isEqualTo("resume work");
    assertThat(vm(agent, "two/memory")).hasBinaryContent(bytes(1, PAGE));
  }

  @Test
  void guestThatHasNoDiskOpenIsNotTakenForStopped() throws Exception {
    TestAgent agent = agent("diskless");
    createVm(agent, "diskless", "");
    begin(agent, "diskless", "one");
    Path one = vm(agent, "one");
    try (var _ = new FakeFirecracker(one, "api.socket", bytes(1, PAGE))) {
      assertRefused(ErrorReason.VM_RUNNING, call(agent, "Save", "diskless", RELEASE));
      save(agent, "diskless", ", " + LIVE);
      writeLater(one.resolve("disk"), "written, then detached");
      assertRefused(ErrorReason.VM_RUNNING, call(agent, "Save", "diskless", RELEASE));
    }
    // The VMM has left its socket behind, and another program still listens.
    try (var _ = new FakeFirecracker(one, "run/collector.socket", bytes(1, PAGE))) {
      save(agent, "diskless", "");
      assertRefused(ErrorReason.VM_RUNNING, call(agent, "Save", "diskless", RELEASE));
      save(agent, "diskless", ", 'assumeConsistent': true" + RELEASE);
    }
    assertThat(begin(agent, "diskless", "two")).isEqualTo("boot written, then detached");
  }

  /** A test can be faster than the clock of its file system. */
  private static void writeLater(Path file, String text) throws IOException {
    Instant before = Files.getLastModifiedTime(file).toInstant();
    Files.setLastModifiedTime(Files.writeString(file, text), FileTime.from(before.plusSeconds(1)));
  }

  @Test
  void saveSucceedsOnceItsHostHasSpaceAndTheRightSettings() throws Exception {
    TestAgent agent = agent("limits");
    createVm(agent, "limits", ", 'labels': {'team': 'limits'}");
    begin(agent, "limits", "one");
    Files.write(vm(agent, "one/disk"), bytes(1, 11 * MIB));
    assertRefused(ErrorReason.HOST_FULL, call(agent, "Save", "limits", ""));
    agent.with(ROOMY).set("HOST_ID", "renamed").start();
    assertRefused(ErrorReason.OWNERSHIP_UNCONFIRMED, call(agent, "Save", "limits", ""));
    agent.set("HOST_ID", "limits").start();
    save(agent, "limits", "");

    node.run("quota", "set", "--label=team=limits", "--max-bytes=" + 12 * MIB);
    Files.write(vm(agent, "one/disk"), bytes(2, 2 * MIB));
    String checkpoint = ", 'checkpoint': 'more'";
    assertRefused(ErrorReason.QUOTA_EXCEEDED, call(agent, "Save", "limits", checkpoint));
    node.run("quota", "set", "--label=team=limits", "--max-bytes=" + 30 * MIB);
    save(agent, "limits", checkpoint);
  }

  @Test
  void changesOfAFormerOwnerBecomeANewVm() throws Exception {
    TestAgent agent = agent("former");
    createVm(agent, "former", "");
    String token =
        ", 'ownershipToken': " + ok(prepareVm(agent, "former", "one", "")).get("ownershipToken");
    pause(agent, "one", "released");
    ok(call(agent, "Release", "former", ""));
    assertRefused(ErrorReason.NOT_OWNER, call(agent, "Save", "former", PAUSED));
    soon(() -> ok(call(agent, "Create", "kept", at(agent, "one"))));
    assertRefused(ErrorReason.VM_NEVER_SAVED, agent.prepare("vm:kept"));
    save(agent, "kept", PAUSED);
    ok(agent.prepare("vm:kept"));
    assertThat(agent.lastVm().resolve("disk")).hasContent("released");

    begin(agent, "former", "two");
    pause(agent, "two", "forced");
    assertRefused(ErrorReason.STALE_TOKEN, call(agent, "Save", "former", PAUSED + token));
    node.run("vm", "release", "former", "--force");
    HttpResponse<String> late = call(agent, "Save", "former", PAUSED);
    if (!reason(late).equals("NOT_OWNER")) { // which it is once the agent has heard of the release
      assertRefused(ErrorReason.CLAIM_REJECTED, late);
    }
    assertThat(rescue(agent, "found", "two")).isEqualTo("resume forced");
  }

  @Test
  void prepareSucceedsOnceThePendingSaveIsUploadedOrGivenUp() throws Exception {
    TestAgent agent = agent("slow");
    TestAgent next = agent("next");
    AtomicBoolean stalled = new AtomicBoolean(true);
    agent.failPoints =
        point -> {
          if (point == FailPoint.PUBLISH_AFTER_PLAN && stalled.get()) {
            throw ApiErrors.unavailable("stalled");
          }
        };
    createVm(agent.start(), "slow", ", 'labels': {'team': 'slow'}");
    begin(agent, "slow", "one");
    pause(agent, "one", "work");
    Map<String, String> key = Map.of("Idempotency-Key", "first", "Connect-Timeout-Ms", "60000");
    var first = ok(call(agent, "Save", "slow", PAUSED, key)).get("saveId");
    ok(sets(agent, "DiscardSnapshot", "{'id': " + first + "}"));
    assertRefused(ErrorReason.SAVE_DISCARDED, call(agent, "Save", "slow", PAUSED, key));
    ok(call(agent, "Save", "slow", PAUSED + RELEASE));

    soon(() -> assertRefused(ErrorReason.VM_RELEASING, prepareVm(next, "slow", "one", "")));
    node.run("quota", "set", "--label=team=slow", "--max-bytes=1");
    stalled.set(false);
    agent.start();
    soon(() -> assertRefused(ErrorReason.SAVE_BLOCKED, prepareVm(next, "slow", "one", "")));
    assertThat(agent.run("vm", "pending")).contains("quota");
    node.run("quota", "set", "--label=team=slow", "--max-bytes=" + MIB);
    agent.start();
    soon(() -> assertThat(begin(next, "slow", "one")).isEqualTo("resume work"));

    save(next, "slow", RELEASE);
    begin(agent, "slow", "two");
    stalled.set(true);
    pause(agent, "two", "only copy");
    String id = ok(call(agent, "Save", "slow", PAUSED)).get("saveId").getAsString();
    agent.close();
    Files.delete(agent.directory.resolve("cache/pending/" + id + "/entry"));
    Files.delete(agent.directory.resolve("snapshots/" + id));
    stalled.set(false);
    assertRefused(ErrorReason.SAVE_LOST, prepareVm(agent.start(), "slow", "three", ""));
    ok(call(agent, "Release", "slow", ", 'force': true"));
    assertThat(rescue(agent, "rescued", "two")).isEqualTo("resume only copy");
    assertThat(begin(agent, "slow", "three")).isEqualTo("resume work");
  }

  @Test
  void hostThatWasRolledBackKeepsItsChangesInANewVm() throws Exception {
    TestAgent agent = agent("rolled");
    createVm(agent, "rolled", "");
    begin(agent, "rolled", "one");
    agent.close();
    Path earlier = directory.resolve("earlier");
    assertThat(exec("cp", "-a", agent.directory.toString(), earlier.toString())).isZero();
    save(agent.start(), "rolled", "");
    agent.close();
    for (String part : List.of("claims", "directories", "snapshots")) {
      DurableFiles.deleteRecursively(agent.directory.resolve(part));
      if (Files.exists(earlier.resolve(part))) {
        Files.move(earlier.resolve(part), agent.directory.resolve(part));
      }
    }
    pause(agent.start().awaitState(), "one", "work");

    assertRefused(ErrorReason.CHANGED_MEANWHILE, call(agent, "Save", "rolled", PAUSED));
    ok(call(agent, "Release", "rolled", ", 'force': true"));
    assertThat(rescue(agent, "branch", "one")).isEqualTo("resume work");
  }

  @Test
  void vmKeepsItsUnsavedChangesWhenTheDataOfItsHostIsCopied() throws Exception {
    TestAgent agent = agent("moved");
    for (String name : List.of("moved", "renamed")) {
      createVm(agent, name, "");
      begin(agent, name, name);
      pause(agent, name, "saved");
      save(agent, name, PAUSED);
      Files.writeString(vm(agent, name + "/disk"), "a week of work");
    }
    agent.close();
    String move = "cp -a $0 $0.new && rm -r $0 && mv $0.new $0 && mv $0/jails/renamed $0/jails/new";
    assertThat(exec("sh", "-c", move, agent.directory.toString())).isZero();
    agent.start();

    assertRefused(ErrorReason.DIRECTORY_UNUSABLE, call(agent, "Save", "moved", ""));
    for (String target : List.of("moved", "elsewhere")) {
      assertThat(prepareVm(agent, "moved", target, "").body())
          .contains("vm create moved --directory " + vm(agent, "moved"));
    }
    assertThat(call(agent, "Save", "renamed", "").body()).contains("vm create NAME --directory");
    assertRefused(ErrorReason.DIRECTORY_UNUSABLE, call(agent, "Create", "moved", at(agent, "new")));

    ok(call(agent, "Create", "moved", at(agent, "moved")));
    ok(call(agent, "Create", "renamed", at(agent, "new")));
    agent.start();
    save(agent, "moved", RELEASE);
    assertThat(begin(agent, "moved", "moved")).isEqualTo("boot a week of work");
    pause(agent, "new", "full");
    save(agent, "renamed", PAUSED + RELEASE);
    assertThat(begin(agent, "renamed", "last")).isEqualTo("resume full");
  }

  @Test
  void copyIsAdoptedWhenItsRootHasReplacedThatOfTheOriginal() throws Exception {
    TestAgent agent = agent("roots");
    createVm(agent, "roots", "");
    begin(agent, "roots", "old/own");
    Files.writeString(vm(agent, "old/own/disk"), "work");
    agent.close();
    moveByCopy(agent, "old");
    agent.set("PREPARE_ROOTS", vm(agent, "good")).start();

    assertThat(prepareVm(agent, "roots", "good/own", "").body())
        .contains("vm create roots --directory " + vm(agent, "good/own"));
    ok(call(agent, "Create", "roots", at(agent, "good/own")));
    save(agent, "roots", RELEASE);
    assertThat(begin(agent, "roots", "good/last")).isEqualTo("boot work");
  }

  @Test
  void copyIsCheckedAgainstTheLastSaveOfItsOriginal() throws Exception {
    TestAgent agent = agent("copies");
    String directory = vm(agent, "own").toString();
    String files =
        ", 'files': [{'name': 'memory', 'source': 'saved'}, {'name': 'state', 'source': 'state.new'}], 'assumeConsistent': true";
    createVm(agent, "copied", "");
    begin(agent, "copied", "own");
    assertThat(exec("cp", "-a", directory, directory + ".old")).isZero();
    assertThat(exec("touch", "-d", "1 minute ago", directory + ".old/disk")).isZero();
    pause(agent, "own", "saved");
    Files.move(vm(agent, "own/state"), vm(agent, "own/state.new"));
    save(agent, "copied", files);
    Files.writeString(vm(agent, "own/disk"), "later work");
    String copy =
        "cp -a $0 $0.new && cp -a $0 $0.other && touch -d yesterday $0.other/set.json && rm -r $0";
    assertThat(exec("sh", "-c", copy, directory)).isZero();

    assertThat(call(agent, "Create", "copied", at(agent, "own.old")).body())
        .contains("is older than the original was");
    assertRefused(
        ErrorReason.DIRECTORY_UNUSABLE, call(agent, "Create", "copied", at(agent, "own.other")));
    ok(call(agent, "Create", "copied", at(agent, "own.new") + COMPLETE));
    save(agent, "copied", RELEASE);
    assertThat(begin(agent, "copied", "last")).isEqualTo("boot later work");
  }

  /** Expects a refusal of the copy that a command has spoiled, and that the refusal says why. */
  private static void assertCopyRefused(
      TestAgent agent, String name, String fields, String spoil, String why) throws Exception {
    String copy = "cd $0 && rm -rf bad && cp -a good bad && cd bad && " + spoil;
    assertThat(exec("sh", "-c", copy, vm(agent, "").toString())).isZero();
    HttpResponse<String> answer = call(agent, "Create", name, at(agent, "bad") + fields);
    assertRefused(ErrorReason.DIRECTORY_UNUSABLE, answer);
    assertThat(answer.body()).as(spoil).contains(why);
  }

  private static void moveByCopy(TestAgent agent, String directory) throws Exception {
    String move = "cd $0 && cp -a $1 good && rm -r $1";
    assertThat(exec("sh", "-c", move, vm(agent, "").toString(), directory)).isZero();
  }

  @Test
  void copyMustEqualWhatTheAgentSawAtItsStop() throws Exception {
    TestAgent agent = agent("stopped");
    createVm(agent, "stopped", "");
    begin(agent, "stopped", "own");
    pause(agent, "own", "saved");
    save(agent, "stopped", PAUSED);
    pause(agent, "own", "a disk that has grown");
    Files.writeString(vm(agent, "own/added.img"), "a disk that was never saved");
    Files.writeString(vm(agent, "own/disk2"), "a disk that will be declared");
    agent.close();
    moveByCopy(agent, "own");
    agent.start().start(); // the second stop must keep the list

    for (String file : List.of("added.img", "disk2", "saved", "state", "vmlinux")) {
      // An interrupted copy over an earlier one leaves the right size and a new time.
      for (String spoil :
          List.of("rm $f", "truncate -s -1 $f; touch -r ../good/$f $f", "touch $f")) {
        assertCopyRefused(
            agent, "stopped", "", "f=%s && chmod u+w $f && %s".formatted(file, spoil), file);
      }
    }
    assertCopyRefused(agent, "stopped", "", "touch deleted.img", "deleted.img");

    ok(call(agent, "Create", "stopped", at(agent, "good")));
    save(agent, "stopped", ", 'files': [{'name': 'disk2', 'disk': true}]" + RELEASE);
    assertThat(begin(agent, "stopped", "last")).isEqualTo("boot a disk that has grown");
    assertThat(vm(agent, "last/added.img")).hasContent("a disk that was never saved");
  }

  @Test
  void copyIsUnverifiedIfTheGuestCanHaveWrittenSinceTheAgentsStop() throws Exception {
    TestAgent agent = agent("unsure");
    for (String name : List.of("ran-on", "ran-again")) {
      createVm(agent, name, "");
      begin(agent, name, name);
    }
    var guest = Files.newByteChannel(vm(agent, "ran-on/disk"));
    try (guest) {
      agent.close();
    }
    String move = "cp -a $0 $0.new && rm -r $0";
    assertThat(exec("sh", "-c", move, vm(agent, "ran-on").toString())).isZero();
    agent.start();
    assertThat(exec("sh", "-c", move, vm(agent, "ran-again").toString())).isZero();

    for (String name : List.of("ran-on", "ran-again")) {
      assertThat(call(agent, "Create", name, at(agent, name + ".new")).body())
          .contains("--assume-complete");
      agent.run(
          "vm", "create", name, "--directory=" + vm(agent, name + ".new"), "--assume-complete");
      save(agent, name, RELEASE);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void copyAssumedCompleteMustHaveTheDisksOfTheLastSaveOrPrepare(boolean saved) throws Exception {
    String name = "running-" + saved;
    TestAgent agent = agent(name);
    createVm(agent, name, "");
    begin(agent, name, "own");
    if (saved) {
      Files.writeString(vm(agent, "own/disk"), "short");
      save(agent, name, "");
    }
    String work = saved ? "grown again" : "a disk that has grown since its prepare";
    Files.writeString(vm(agent, "own/disk"), work);
    assertThat(exec("cp", "-a", vm(agent, "own").toString(), vm(agent, "good").toString()))
        .isZero();
    assertCopyRefused(agent, name, COMPLETE, "true", "rename or unmount the original");
    Files.move(vm(agent, "own"), vm(agent, "renamed"));

    assertCopyRefused(agent, name, "", "true", "--assume-complete");
    assertCopyRefused(agent, name, COMPLETE, "rm disk", "is missing");
    assertCopyRefused(agent, name, COMPLETE, "truncate -s 4 disk", "but the original had");
    String shared = "chmod u+w vmlinux && truncate -s -1 vmlinux";
    assertCopyRefused(agent, name, COMPLETE, shared, "but the original had");

    node.run("set", "upload", vm(agent, "bad").toString(), "--snapshot", "--id=" + name + ".rest");
    ok(call(agent, "Create", name + "-rest", ", 'from': '" + name + ".rest'"));
    begin(agent, name + "-rest", "rest");
    assertThat(vm(agent, "rest/disk")).hasSameBinaryContentAs(vm(agent, "bad/disk"));
    ok(call(agent, "Create", name, at(agent, "good") + COMPLETE));
    save(agent, name, RELEASE);
    assertThat(begin(agent, name, "last")).isEqualTo("boot " + work);
  }

  @Test
  void copyIsRecognisedAfterItsPrepareHasDroppedTheMemory() throws Exception {
    TestAgent agent = agent("dropped");
    createVm(agent, "dropped", ", 'monitor': 'firecracker 1.16'");
    begin(agent, "dropped", "first");
    pause(agent, "first", "saved");
    save(agent, "dropped", PAUSED + RELEASE);
    ok(
        prepareVm(
            agent, "dropped", "booted", ", 'monitor': 'firecracker 1.17', 'bootIfUnfit': true"));
    Files.writeString(vm(agent, "booted/disk"), "later work");
    assertThat(exec("sh", "-c", "cp -a $0 $0.new && rm -r $0", vm(agent, "booted").toString()))
        .isZero();

    ok(call(agent, "Create", "dropped", at(agent, "booted.new") + COMPLETE));
    save(agent, "dropped", RELEASE);
    assertThat(begin(agent, "dropped", "last")).isEqualTo("boot later work");
  }
}
