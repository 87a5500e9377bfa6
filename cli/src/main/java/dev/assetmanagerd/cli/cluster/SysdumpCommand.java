package dev.assetmanagerd.cli.cluster;

import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.SecretFile;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.cluster.v1.ClusterServiceGrpc;
import dev.assetmanagerd.cluster.v1.GetClusterStatusRequest;
import dev.assetmanagerd.cluster.v1.ListMembersRequest;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.support.v1.GetReportRequest;
import dev.assetmanagerd.support.v1.GetReportResponse;
import dev.assetmanagerd.support.v1.ReportFile;
import dev.assetmanagerd.support.v1.SupportServiceGrpc;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorOutputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code cluster sysdump}. */
@Command(
    name = "sysdump",
    description =
        "Writes an archive for support: the state of the cluster, and from each node that answers its"
            + " status, configuration without secrets, metrics, threads, latest log lines, and a check"
            + " of its registry.")
final class SysdumpCommand extends RemoteCommand {
  /** Limits each node, so that a node that hangs does not use up the time of the others. */
  private static final Duration NODE_TIMEOUT = Duration.ofMinutes(1);

  @Option(
      names = {"-f", "--file"},
      paramLabel = "FILE.tgz",
      required = true,
      description = "The archive to write: a new file, or a FIFO.")
  private Path file = Path.of("");

  @Override
  public Duration defaultTimeout() {
    return Duration.ofMinutes(5);
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    var status =
        client.read(
            ClusterServiceGrpc.getGetClusterStatusMethod(),
            GetClusterStatusRequest.getDefaultInstance());
    TextTable table = new TextTable("NODE", "API", "RESULT");
    try (Archive archive = new Archive(file)) {
      archive.add("cluster/status.json", toJson(status));
      archive.add("cluster/members.json", members(client));
      for (NodeStatus node : status.getNodesList()) {
        table.add(node.getNodeId(), node.getApiAddress(), add(node, client, archive));
      }
      archive.finish();
    }
    if (!OutputFile.of(file).isStandardOutput()) {
      print(table, true);
    }
    return ExitCodes.OK;
  }

  /** Returns the error if there is no leader, because only the leader knows the members. */
  private static String members(NodeClient client) {
    try {
      var request = ListMembersRequest.newBuilder().setIncludeApplied(true).build();
      return toJson(client.read(ClusterServiceGrpc.getListMembersMethod(), request));
    } catch (CallFailedException e) {
      return errorLine(e) + "\n";
    }
  }

  private static String add(NodeStatus node, NodeClient client, Archive archive)
      throws IOException {
    String directory = "nodes/" + node.getNodeId() + "/";
    try {
      for (ReportFile part : report(node, client).getFilesList()) {
        archive.add(directory + part.getName(), part.getText());
      }
      return "ok";
    } catch (CallFailedException e) {
      if (ExitCodes.of(e) == ExitCodes.NOT_ALLOWED) {
        throw e;
      }
      archive.add(directory + "missing.txt", errorLine(e) + "\n");
      return errorLine(e);
    }
  }

  private static GetReportResponse report(NodeStatus node, NodeClient client) {
    List<Endpoint> endpoint = Endpoint.parseList(node.getApiAddress());
    try (NodeClient one = client.forNodes(endpoint, NODE_TIMEOUT)) {
      return one.read(channel ->
          SupportServiceGrpc.newBlockingStub(channel)
              .getReport(GetReportRequest.getDefaultInstance()));
    }
  }

  /** A new archive of text files. It gets its name when it is finished. */
  private static final class Archive implements AutoCloseable {
    private final SecretFile file;
    private final GzipCompressorOutputStream gzip;
    private final TarArchiveOutputStream tar;

    /** Only the owner may read the archive, since it names callers and assets. */
    Archive(Path path) throws IOException {
      file = SecretFile.create(path);
      gzip = new GzipCompressorOutputStream(Channels.newOutputStream(file.channel()));
      tar = new TarArchiveOutputStream(gzip, StandardCharsets.UTF_8.name());
      tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
    }

    void add(String name, String text) throws IOException {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      TarArchiveEntry entry = new TarArchiveEntry("sysdump/" + name);
      entry.setSize(bytes.length);
      tar.putArchiveEntry(entry);
      tar.write(bytes);
      tar.closeArchiveEntry();
    }

    void finish() throws IOException {
      tar.finish();
      gzip.finish();
      file.publish();
    }

    @Override
    public void close() throws IOException {
      try (file) {
        tar.close();
      }
    }
  }
}
