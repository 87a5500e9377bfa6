package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.LocateAssetResponse;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import io.grpc.Status;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Follows a prefetch, and prints a line when a host changes its state or gets another tenth of the
 * bytes.
 */
final class HostProgress {
  private static final Duration PAUSE = Duration.ofMillis(250);
  private static final Duration RETRY_TIMEOUT = Duration.ofMinutes(1);

  private final NodeClient client;
  private final LocateAssetRequest request;
  private final PrintWriter err;
  private final Map<String, String> shown = new HashMap<>();

  HostProgress(NodeClient client, String assetId, String hosts, PrintWriter err) {
    this.client = client;
    this.request = LocateAssetRequest.newBuilder().setAssetId(assetId).setHosts(hosts).build();
    this.err = err;
  }

  /** Waits a moment, then asks the hosts again. */
  LocateAssetResponse next() {
    NodeClient.pause(PAUSE, false);
    LocateAssetResponse now =
        withRetries(() -> client.read(PrefetchServiceGrpc.getLocateAssetMethod(), request));
    for (Host host : now.getHostsList()) {
      String line = state(host);
      if (host.getState() == Host.State.STATE_FETCHING) {
        line +=
            " "
                + 10 * (10 * host.getPresentBytes() / Math.max(1, now.getAsset().getSizeBytes()))
                + "%";
      }
      if (!line.equals(shown.put(host.getNodeId(), line))) {
        err.println(Table.shown((host.getNodeId() + ": " + line + " " + host.getError()).strip()));
      }
    }
    err.flush();
    return now;
  }

  /**
   * Repeats a read while the cluster is unavailable, because the hosts continue through an election
   * or a restart.
   */
  <T> T withRetries(Supplier<T> read) {
    return client.retry(Set.of(Status.Code.UNAVAILABLE), RETRY_TIMEOUT, PAUSE, read);
  }

  static String state(Host host) {
    return Values.nameOf(host.getState(), "STATE_");
  }
}
