package dev.assetmanagerd.build;

import com.google.gson.GsonBuilder;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.ImageMetadata;
import dev.assetmanagerd.call.errors.ApiErrors;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/** Turns what builderd reports about a container image into the metadata.json that metald reads. */
final class ContainerMetadata {
  /** Keeps an entry of the log small. */
  private static final int MAX_BYTES = 128 << 10;

  /** builderd puts it into every image. */
  private static final String INIT = "/usr/bin/metald-init";

  private ContainerMetadata() {}

  /** Returns no bytes if builderd reports nothing. */
  static ByteString of(BuildJob job) {
    if (!job.hasImageMetadata()) {
      return ByteString.EMPTY;
    }
    ImageMetadata image = job.getImageMetadata();
    Map<String, Object> json = new LinkedHashMap<>();
    json.put("original_image", image.getOriginalImage());
    json.put("init", INIT);
    json.put("entrypoint", image.getEntrypointList());
    json.put("command", image.getCommandList());
    json.put("working_dir", image.getWorkingDir());
    json.put("user", image.getUser());
    json.put("exposed_ports", image.getExposedPortsList());
    json.put("env", new TreeMap<>(image.getEnvMap()));
    ByteString bytes =
        ByteString.copyFromUtf8(
            new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().create().toJson(json)
                + "\n");
    if (bytes.size() > MAX_BYTES) {
      throw ApiErrors.failedPrecondition(
          "image: its command and environment have more than " + MAX_BYTES + " bytes");
    }
    return bytes;
  }
}
