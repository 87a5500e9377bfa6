package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.clustertests.network.Loopback;
import dev.assetmanagerd.clustertests.network.Network;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TestJvm;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * How to start a {@link TestCluster}.
 *
 * @param nodes number of nodes, at least 1
 * @param directory holds the data, blobs and logs of all nodes; created if missing
 * @param settings environment variables of every node, without the product's prefix
 * @param jvmArguments arguments of every node's JVM
 * @param failPoints whether tests can make the nodes fail at named steps
 * @param fakeTime path of libfaketime, which gives every node its own wall clock; empty if the
 *     nodes use the machine's clock
 * @param network where the nodes run; the cluster closes it
 * @param planted directory of classes that replace the product's
 * @param encryption how connections to and between the nodes are secured
 */
public record ClusterOptions(
    int nodes,
    Path directory,
    Map<String, String> settings,
    List<String> jvmArguments,
    boolean failPoints,
    Optional<Path> fakeTime,
    Network network,
    Optional<Path> planted,
    Encryption encryption) {
  /** Stands for the id of the node in the value of a setting. */
  public static final String NODE = "{node}";

  public ClusterOptions {
    if (nodes < 1) {
      throw new IllegalArgumentException("nodes must be 1 or more: " + nodes);
    }
    settings = Map.copyOf(settings);
    jvmArguments = List.copyOf(jvmArguments);
  }

  /** Returns the blob directory that all nodes share. */
  public Path blobDirectory() {
    return directory.resolve("blobs");
  }

  /** Returns the directory in which all nodes may prepare files. */
  public Path jailerDirectory() {
    return directory.resolve("jailer");
  }

  /** Returns options for nodes with the product's defaults and small JVMs. */
  public static ClusterOptions of(int nodes, Path directory) {
    return new ClusterOptions(
        nodes,
        directory,
        Map.of(),
        TestJvm.options(TestJvm.QUICK, "-Xmx512m", "-Xmn24m"),
        false,
        Optional.empty(),
        new Loopback(),
        Optional.empty(),
        Encryption.NONE);
  }

  /** Returns a copy with one more environment variable, named without the product's prefix. */
  public ClusterOptions with(String setting, String value) {
    Map<String, String> more = new TreeMap<>(settings);
    more.put(setting, value);
    return new ClusterOptions(
        nodes, directory, more, jvmArguments, failPoints, fakeTime, network, planted, encryption);
  }

  /** Returns a copy whose nodes keep their blobs in a bucket of an {@link S3Server}. */
  public ClusterOptions withBucket(URI endpoint, String bucket) {
    return with("STORAGE_BACKEND", "s3")
        .with("S3_BUCKET", bucket)
        .with("S3_ENDPOINT", endpoint.toString())
        .with("S3_ACCESS_KEY_ID", S3Server.KEY)
        .with("S3_SECRET_ACCESS_KEY", S3Server.SECRET);
  }

  /** Returns a copy with these JVM arguments instead of the default ones. */
  public ClusterOptions withJvm(List<String> arguments) {
    return new ClusterOptions(
        nodes, directory, settings, arguments, failPoints, fakeTime, network, planted, encryption);
  }

  /**
   * Returns a copy with long election timeouts, so that leaders survive pauses of several seconds
   * on busy machines.
   */
  public ClusterOptions withLastingLeaders() {
    return with("ELECTION_TIMEOUT_MIN", "5s").with("ELECTION_TIMEOUT_MAX", "10s");
  }

  /** Returns a copy that allows {@link TestCluster#failAt}. */
  public ClusterOptions withFailPoints() {
    return new ClusterOptions(
        nodes, directory, settings, jvmArguments, true, fakeTime, network, planted, encryption);
  }

  /**
   * Returns a copy that allows {@link TestCluster#setWallClock}.
   *
   * @param library see {@link WallClock#library}
   */
  public ClusterOptions withWallClocks(Path library) {
    return new ClusterOptions(
        nodes,
        directory,
        settings,
        jvmArguments,
        failPoints,
        Optional.of(library),
        network,
        planted,
        encryption);
  }

  /** Returns a copy whose nodes run in another network than loopback. */
  public ClusterOptions withNetwork(Network other) {
    return new ClusterOptions(
        nodes, directory, settings, jvmArguments, failPoints, fakeTime, other, planted, encryption);
  }

  /** Returns a copy whose nodes load these classes instead of the product's. */
  public ClusterOptions withPlanted(Path classes) {
    return new ClusterOptions(
        nodes,
        directory,
        settings,
        jvmArguments,
        failPoints,
        fakeTime,
        network,
        Optional.of(classes),
        encryption);
  }

  /** Returns a copy with secured connections. */
  public ClusterOptions withEncryption(Encryption other) {
    return new ClusterOptions(
        nodes, directory, settings, jvmArguments, failPoints, fakeTime, network, planted, other);
  }
}
