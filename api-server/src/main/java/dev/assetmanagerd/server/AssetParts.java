package dev.assetmanagerd.server;

import dev.assetmanagerd.asset.LeaderRegistrar;
import dev.assetmanagerd.asset.LocalCopies;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.backup.BackupModule;
import dev.assetmanagerd.backup.BackupOptions;
import dev.assetmanagerd.backup.BackupPlace;
import dev.assetmanagerd.build.ArtifactRegistrar;
import dev.assetmanagerd.build.BuildModule;
import dev.assetmanagerd.build.DefaultKernel;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.cluster.blob.PeerBlobs;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.setup.Backups;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.SignaturePolicies;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.telemetry.Metrics;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;

/** The parts of a node that work with assets and their registry. */
record AssetParts(NodeCache cache, BuildModule builds, AssetModule assets, BackupModule backups) {
  private static final Duration DEFAULT_DEADLINE = Duration.ofSeconds(30);

  /**
   * Starts these parts.
   *
   * @throws StartException if the cache or the location of backups cannot be used
   */
  static AssetParts start(NodeBase base, NodeMember member, FailPoints failPoints, Closing parts)
      throws StartException {
    NodeConfig config = base.config();
    RaftNode raft = member.raft();
    NodeCache cache = NodeCache.open(config, raft, base.metrics(), parts);
    LocalCopies copies = cache.copies(new PeerBlobs(member.links(), System::nanoTime));
    SignatureCheck signatures = SignaturePolicies.open(config, parts);
    signatures.registerMetrics(base.metrics().meters());
    ArtifactRegistrar registrar =
        new LeaderRegistrar(
            new RegistryAccess(raft, DEFAULT_DEADLINE, base.io()),
            base.store().blobs(),
            copies,
            signatures,
            config.storage().assets());
    BuildModule builds = parts.add(builds(base, raft, registrar, failPoints, parts));
    member.leadership().add(builds.leadershipListener());
    config
        .storage()
        .defaultKernel()
        .map(kernel -> parts.add(new DefaultKernel(raft, base.store().blobs(), registrar, kernel)))
        .ifPresent(member.leadership()::add);
    AssetModule assets = parts.add(assets(base, member, copies, builds, signatures, failPoints));
    member.leadership().add(assets.leadershipListener());
    cache.scrub(
        config, raft, base.store().blobs(), copies, member.leadership(), base.metrics(), parts);
    BackupModule backups = backups(config, raft, base.store().blobs(), parts);
    member.leadership().add(backups.leadershipListener());
    AssetParts all = new AssetParts(cache, builds, assets, backups);
    all.registerMetrics(base.metrics(), config, member);
    return all;
  }

  private static BuildModule builds(
      NodeBase base,
      RaftNode raft,
      ArtifactRegistrar registrar,
      FailPoints failPoints,
      Closing parts) {
    return new BuildModule(
        base.config().builderd(),
        raft,
        registrar,
        parts.add(new LateConnections(base.security()::toServices)),
        base.observed().tracing().builds(),
        failPoints);
  }

  private static AssetModule assets(
      NodeBase base,
      NodeMember member,
      LocalCopies copies,
      BuildModule builds,
      SignatureCheck signatures,
      FailPoints failPoints) {
    return new AssetModule(
        base.config(),
        DEFAULT_DEADLINE,
        base.observed().tracing().around(member.raft()),
        base.store().blobs(),
        copies,
        NodeParts.transferSettings(base.config(), base.store()),
        base.placement(),
        builds.builds(),
        signatures,
        member.links(),
        base.io(),
        Clock.systemUTC(),
        failPoints);
  }

  private static BackupModule backups(
      NodeConfig config, RaftNode raft, BlobReader blobs, Closing parts) throws StartException {
    Optional<BackupPlace> place = Backups.openPlace(config);
    place.ifPresent(parts::add);
    NodeConfig.Cluster cluster = config.cluster();
    try {
      return parts.add(
          new BackupModule(
              new BackupOptions(
                  cluster.clusterId(),
                  raft.lineage(),
                  ProgramVersion.text(),
                  cluster.dataDirectory().resolve("backup"),
                  config.backups().interval(),
                  config.backups().keep()),
              place,
              raft,
              raft::copyRegistry,
              blobs,
              config.storage().assets().backend(),
              Clock.systemUTC(),
              System::nanoTime));
    } catch (IOException e) {
      throw new StartException("cannot remove what backups have left: " + e, e);
    }
  }

  private void registerMetrics(Metrics metrics, NodeConfig config, NodeMember member) {
    NodeMetrics.registerMetrics(config, member.raft(), metrics);
    assets.registerMetrics(metrics.meters());
    backups.registerMetrics(metrics.meters());
  }
}
