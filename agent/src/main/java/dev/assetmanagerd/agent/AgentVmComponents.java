package dev.assetmanagerd.agent;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.access.SecretReadLog;
import dev.assetmanagerd.agent.image.HostImagePrefetcher;
import dev.assetmanagerd.agent.image.KeptVersions;
import dev.assetmanagerd.agent.save.AcceptedSaveCalls;
import dev.assetmanagerd.agent.save.PendingSaveAssetResolver;
import dev.assetmanagerd.agent.save.SaveRunner;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.save.vmm.PausedGuests;
import dev.assetmanagerd.agent.vm.HostVmCalls;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.settings.AgentSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadPoolExecutor;

/** Assembles the parts of an agent that prepare VM directories, save them, and upload the saves. */
final class AgentVmComponents {
  private static final Duration ANSWERS_INTERVAL = Duration.ofSeconds(1);
  private static final Duration SWEEP_INTERVAL = Duration.ofSeconds(3);
  private static final int FETCH_THREADS = 64;
  private static final int REPORT_THREADS = 4;
  private static final int AWAITED_REPORTS = 256;
  private static final int RESUME_THREADS = 256;

  final HostImagePrefetcher images;
  final AssetPreparer preparation;
  final VmDirectoryRecords directories;
  final SaveJournal journal;
  final UploadQueue uploads;
  final SaveRunner saveRunner;
  final AcceptedSaveCalls acceptedSaves;
  final HostVmCalls service;

  AgentVmComponents(AgentSettings settings, HostAgent.Resources with, AgentAssetComponents assets)
      throws IOException {
    for (Path place :
        Iterables.concat(settings.prepareRoots(), List.of(settings.cache().directory()))) {
      var _ = with.closed(DiskSpace.at(place).protectGuests());
    }
    directories =
        new VmDirectoryRecords(settings.directory().resolve("directories"), with.placement());
    journal =
        new SaveJournal(
            settings, assets.cache, new SetFiles(assets.files), directories, with.failPoints());

    KeptVersions lastVersions =
        new KeptVersions(
            assets.files, assets.catalog, assets.cluster, assets.cache, settings.confinesVms());
    with.every("agent-versions", SWEEP_INTERVAL, lastVersions::check);
    images =
        with.closed(
            new HostImagePrefetcher(
                settings,
                assets.lookup,
                assets.newest,
                assets.cache,
                assets.files,
                with.placement().copies().orElseThrow(),
                journal::parentsInUse,
                lastVersions,
                with.meters(),
                with.scheduler()));
    uploads =
        with.closed(
            new UploadQueue(
                assets.cluster,
                assets.lookup,
                journal,
                assets.leaseQueue,
                Threads.pool("agent-snapshot-%d", settings.saveUploads()),
                with.clock(),
                with.failPoints(),
                with.meters()));

    PendingSaveAssetResolver hostAssets =
        new PendingSaveAssetResolver(
            assets.lookup, journal, uploads, directories, assets.secrets, true);
    preparation =
        new AssetPreparer(
            hostAssets,
            new AgentPrepareGuard(
                assets.lookup,
                assets.secrets,
                directories,
                this::ownerDirectories,
                new SecretReadLog()),
            assets.files,
            fetchers(with),
            with.placement(),
            images.copies(),
            with.signatures(),
            settings.prepare(),
            HostProperties.ofThisHost(settings.prefetch().hostLabels()),
            with.failPoints());

    saveRunner =
        new SaveRunner(
            assets.cluster,
            assets.lookup,
            preparation,
            journal,
            uploads,
            directories,
            with.placement(),
            new PausedGuests(
                settings.directory().resolve("pauses"), with.placement(), settings.vmmTimeout()),
            with.failPoints(),
            with.clock());

    acceptedSaves = new AcceptedSaveCalls(assets.cluster, journal, uploads);

    service =
        new HostVmCalls(
            settings,
            assets.cluster,
            assets.lookup,
            hostAssets,
            preparation,
            saveRunner,
            journal,
            uploads,
            directories,
            with.placement(),
            new HostVmCalls.Environment(
                with.clock(),
                with.bootId(),
                with.jobThread("agent-vm-reports"),
                with.threads(Threads.pool("agent-vm-%d", REPORT_THREADS)),
                with.threads(Threads.unqueued("agent-vm-awaited-%d", AWAITED_REPORTS)),
                with.threads(Threads.pool("agent-vm-resume-%d", RESUME_THREADS))));
    var _ = with.<AutoCloseable>closed(() -> directories.recordStop(ownerDirectories()));
    var _ = with.<AutoCloseable>closed(service::flushAnswers);
    with.every("agent-answered-saves", ANSWERS_INTERVAL, service::flushAnswers);
    with.every(
        "agent-directories",
        SWEEP_INTERVAL,
        () -> {
          directories.sweep();
          directories.recordReleased(service.ownerDirectories());
          directories.forgetAbsent(service.ownerDirectories());
          journal.references().sweep(service::claimedVms);
          journal.trim(with.clock().instant());
          saveRunner.bases.retain(service.claimedVms()::contains);
        });
  }

  private Set<String> ownerDirectories() {
    return service.ownerDirectories();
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
