package dev.assetmanagerd.agent;

import dev.assetmanagerd.agent.image.HostImages;
import dev.assetmanagerd.agent.image.KeptVersions;
import dev.assetmanagerd.agent.settings.AgentSettings;
import dev.assetmanagerd.agent.snapshot.HostAssets;
import dev.assetmanagerd.agent.snapshot.SnapshotPublisher;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.upload.UploadQueue;
import dev.assetmanagerd.agent.vm.HostVms;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.packing.PackThreads;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;

/** Assembles the parts of an agent that prepare VM directories, save them, and upload the saves. */
final class VmParts {
  private static final Duration SWEEP_INTERVAL = Duration.ofSeconds(3);
  private static final int FETCH_THREADS = 64;
  private static final int REPORT_THREADS = 4;
  private static final int AWAITED_REPORTS = 256;

  final HostImages images;
  final Preparation preparation;
  final DirectoryRecords directories;
  final Snapshots snapshots;
  final HostVms service;

  VmParts(AgentSettings settings, HostAgent.Resources with, AssetParts assets) throws IOException {
    PackThreads.SHARED.setLimit(settings.packThreads());
    directories =
        new DirectoryRecords(
            settings.directory().resolve("directories"), with.placement(), with.bootId());
    SnapshotJournal journal =
        new SnapshotJournal(
            settings, assets.cache, new SetFiles(assets.files), directories, with.failPoints());

    KeptVersions lastVersions =
        new KeptVersions(
            assets.files, assets.catalog, assets.cluster, assets.cache, settings.confinesVms());
    with.repeat("agent-versions", SWEEP_INTERVAL, lastVersions::check);
    images =
        with.closed(
            new HostImages(
                settings,
                assets.lookup,
                assets.newest,
                assets.cache,
                assets.files,
                with.placement().copies().orElseThrow(),
                journal::parentsInUse,
                lastVersions,
                with.meters()));
    UploadQueue uploads =
        with.closed(
            new UploadQueue(
                assets.lookup,
                journal,
                assets.leaseQueue,
                Threads.pool("agent-snapshot-%d", settings.snapshotUploads()),
                with.clock(),
                with.failPoints(),
                with.meters()));

    HostAssets hostAssets =
        new HostAssets(assets.lookup, journal, uploads, directories, assets.secrets, true);
    preparation =
        new Preparation(
            hostAssets,
            assets.files,
            fetchers(with),
            with.placement(),
            images.copies(),
            with.signatures(),
            settings.prepare(),
            HostFacts.ofThisHost(settings.prefetch().hostLabels()),
            with.failPoints());

    SnapshotPublisher publisher =
        new SnapshotPublisher(
            assets.lookup,
            preparation,
            journal,
            directories,
            uploads,
            with.signatures(),
            with.clock());

    snapshots = new Snapshots(assets.cluster, publisher, journal, uploads);

    ScheduledExecutorService reporters =
        with.threads(
            Executors.newScheduledThreadPool(REPORT_THREADS, Threads.named("agent-vm-%d")));
    service =
        new HostVms(
            settings,
            preparation,
            hostAssets,
            snapshots,
            with.placement(),
            new HostVms.Environment(
                with.clock(),
                with.bootId(),
                reporters,
                with.threads(Threads.unqueued("agent-vm-awaited-%d", AWAITED_REPORTS))));
    with.repeat(
        "agent-directories",
        SWEEP_INTERVAL,
        () -> {
          directories.sweep();
          directories.noteReleased(service.ownerDirectories());
          directories.forgetAbsent(service.ownerDirectories());
          journal.trim(with.clock().instant());
          publisher.discardExpired();
        });
  }

  private static ThreadPoolExecutor fetchers(HostAgent.Resources with) {
    ThreadPoolExecutor fetchers = with.threads(Threads.unqueued("asset-fetch-%d", FETCH_THREADS));
    fetchers.setRejectedExecutionHandler(new ThreadPoolExecutor.CallerRunsPolicy());
    return fetchers;
  }

  void start() {
    images.start();

    service.start();
  }
}
