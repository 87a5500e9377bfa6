package dev.assetmanagerd.manifest;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;

/** Checks the options of VMs, for nodes and agents. */
public final class VmRequestChecks {
  /** A save adds four of its own, and a variant may have eight. */
  private static final int MAX_REQUIREMENTS = 4;

  /** A removed requirement keeps its key, so that restoring an old save does not bring it back. */
  private static final int MAX_WITH_REMOVED = 64;

  private VmRequestChecks() {}

  public static VmOptions options(CreateVmRequest request) {
    FieldChecks.id("name", request.getName());
    if (request.getFrom().isEmpty() == request.getDirectory().isEmpty()) {
      throw ApiErrors.invalid(
          "from", "give either a set, a channel or vm:OTHER, or else a directory");
    }
    if (!request.getCheckpoint().isEmpty() && FieldChecks.vmOf(request.getFrom()).isEmpty()) {
      throw ApiErrors.invalid("checkpoint", request.getCheckpoint(), "needs vm:OTHER in from");
    }
    if (request.getAssumeComplete() && request.getDirectory().isEmpty()) {
      throw ApiErrors.invalid("assume_complete", "needs directory");
    }
    return checked(
        VmOptions.newBuilder()
            .putAllLabels(request.getLabelsMap())
            .setKeep(request.getKeep())
            .setTtlSeconds(request.getTtlSeconds())
            .setMonitor(request.getMonitor())
            .putAllRequires(request.getRequiresMap())
            .build());
  }

  @CanIgnoreReturnValue
  public static VmOptions checked(VmOptions options) {
    FieldChecks.labels("labels", options.getLabelsMap());
    FieldChecks.seconds("ttl_seconds", options.getTtlSeconds());
    FieldChecks.text("monitor", options.getMonitor(), FieldChecks.MAX_NAME_CHARS);
    if (options.getKeep() != 0) {
      checkKeep(options.getKeep());
    }
    options
        .getRequiresMap()
        .forEach(
            (key, value) -> HostProperties.checkRequirement(key, value.isEmpty() ? "any" : value));
    if (options.getRequiresCount() > MAX_WITH_REMOVED) {
      throw ApiErrors.invalid(
          "requires", "may have at most " + MAX_WITH_REMOVED + " keys, including removed ones");
    }
    if (Sets.difference(
                Maps.filterValues(options.getRequiresMap(), value -> !value.isEmpty()).keySet(),
                HostProperties.machine().keySet())
            .size()
        > MAX_REQUIREMENTS) {
      throw ApiErrors.invalid("requires", "may have at most " + MAX_REQUIREMENTS + " labels");
    }
    return options;
  }

  public static void checkKeep(int keep) {
    if (keep < 1 || keep > SaveRequestChecks.MAX_KEEP) {
      throw ApiErrors.invalid(
          "keep", "is " + keep + "; must be from 1 to " + SaveRequestChecks.MAX_KEEP);
    }
  }

  /** Checks the host that a VM is assigned to; empty for none. */
  public static String host(String host) {
    return FieldChecks.text("host", host, FieldChecks.MAX_NAME_CHARS);
  }

  /** Checks an ownership token; empty for none. */
  @CanIgnoreReturnValue
  public static String ownershipToken(String token) {
    if (!token.isEmpty() && !OwnershipTokens.isWellFormed(token)) {
      throw ApiErrors.invalid(
          "ownership_token", token, "is not a token that PrepareVm or GetVm has returned");
    }
    return token;
  }
}
