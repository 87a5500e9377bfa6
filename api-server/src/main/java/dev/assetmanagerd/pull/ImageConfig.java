package dev.assetmanagerd.pull;

import com.google.gson.GsonBuilder;
import com.google.gson.annotations.SerializedName;
import com.google.protobuf.ByteString;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The configuration of a container image, as far as it is needed. Gson fills it. */
record ImageConfig(
    @Nullable String os,
    @Nullable String architecture,
    @Nullable String variant,
    @Nullable Start config) {
  record Start(
      @SerializedName("Entrypoint") @Nullable List<String> entrypoint,
      @SerializedName("Cmd") @Nullable List<String> command,
      @SerializedName("Env") @Nullable List<String> env,
      @SerializedName("WorkingDir") @Nullable String workingDir,
      @SerializedName("User") @Nullable String user,
      @SerializedName("ExposedPorts") @Nullable Map<String, Object> ports) {}

  Manifest.Platform platform() {
    return new Manifest.Platform(os, architecture, variant);
  }

  /** Returns metadata.json, which tells the guest's init what to run. */
  ByteString metadata(String image, String digest, Optional<String> init) {
    Map<String, @Nullable Object> json = new LinkedHashMap<>();
    json.put("original_image", image);
    json.put("image_digest", digest);
    json.put("init", init.orElse(null));
    if (config != null) {
      json.put("entrypoint", config.entrypoint());
      json.put("command", config.command());
      json.put("working_dir", config.workingDir());
      json.put("user", config.user());
      json.put("exposed_ports", config.ports() == null ? null : config.ports().keySet());
      Map<String, String> env = new TreeMap<>();
      for (String variable : config.env() == null ? List.<String>of() : config.env()) {
        String[] parts = String.valueOf(variable).split("=", 2);
        env.put(parts[0], parts.length > 1 ? parts[1] : "");
      }
      json.put("env", env);
    }
    return ByteString.copyFromUtf8(
        new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().create().toJson(json) + "\n");
  }
}
