package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Strings;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.vm.v1.VmResponse;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;

/** Calls for VMs. Their set has a shared kernel and a disk. */
abstract class VmFixture extends SavesFixture {
  static final String PAUSED =
      ", 'files': [{'name': 'memory', 'source': 'saved'}, {'name': 'state'}], 'assumeConsistent': true";
  static final String RELEASE = ", 'release': true";

  /**
   * @param more further fields, each after a comma
   */
  static HttpResponse<String> call(TestAgent agent, String verb, String name, String more)
      throws Exception {
    return call(agent, verb, name, more, Map.of("Connect-Timeout-Ms", "60000"));
  }

  static HttpResponse<String> call(
      TestAgent agent, String verb, String name, String more, Map<String, String> headers)
      throws Exception {
    return agent.call(
        "assetmanagerd.vm.v1.VmService/" + verb + (more.contains(LIVE) ? "RunningVm" : "Vm"),
        ("{'name': '" + name + "'" + more + "}").replace('\'', '"'),
        headers);
  }

  /** Makes the set NAME.set. */
  void image(String name) throws Exception {
    upload(name + ".kernel", ("kernel of " + name).getBytes(UTF_8));
    ok(
        create(
            name + ".set",
            "{'name': 'vmlinux', 'assetId': '%1$s.kernel', 'shared': true}, {'name': 'disk', 'assetId': '%1$s.kernel'}"
                .formatted(name)));
  }

  void createVm(TestAgent agent, String name, String more) throws Exception {
    image(name);
    ok(call(agent, "Create", name, ", 'from': '" + name + ".set'" + more));
  }

  static HttpResponse<String> prepareVm(TestAgent agent, String name, String directory, String more)
      throws Exception {
    return call(agent, "Prepare", name, ", 'targetPath': '" + vm(agent, directory) + "'" + more);
  }

  /** Prepares a VM, and returns the action with the content of its disk. */
  @CanIgnoreReturnValue
  static String begin(TestAgent agent, String name, String directory) throws Exception {
    return ok(prepareVm(agent, name, directory, "")).get("action").getAsString()
        + " "
        + Files.readString(vm(agent, directory + "/disk"));
  }

  /** Writes what a guest and its monitor write. */
  static void pause(TestAgent agent, String directory, String moment) throws IOException {
    for (String file : List.of("disk", "state", "saved")) {
      Files.writeString(
          vm(agent, directory + "/" + file),
          file.equals("saved") ? Strings.padEnd(moment, PAGE, '.') : moment);
    }
  }

  /** Saves a VM, and waits until that is durable. */
  static void save(TestAgent agent, String name, String more) throws Exception {
    ok(call(agent, "Save", name, more));
    ok(call(agent, "Await", name, ""));
  }

  static JsonObject get(TestAgent agent, String name) throws Exception {
    return ok(call(agent, "Get", name, "")).getAsJsonObject("vm");
  }

  static String reason(HttpResponse<String> error) throws IOException {
    return ErrorProbe.of(error).getReason();
  }

  static List<String> warnings(HttpResponse<String> answer) throws IOException {
    VmResponse.Builder response = VmResponse.newBuilder();
    JsonFormat.parser().ignoringUnknownFields().merge(ok(answer).toString(), response);
    return Warnings.of(response).stream().map(Warning::getReason).toList();
  }
}
