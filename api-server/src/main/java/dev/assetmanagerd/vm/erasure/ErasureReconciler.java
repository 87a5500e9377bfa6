package dev.assetmanagerd.vm.erasure;

import com.google.common.collect.Iterables;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.MultimapBuilder;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.storage.blob.FingerprintSet;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the erasures of the registry with their {@link ErasureRecords}. Only the store's owner
 * may do so. Thread-safe; blocks.
 */
public final class ErasureReconciler {
  private static final Logger log = LoggerFactory.getLogger(ErasureReconciler.class);

  private static final Pattern FILE = Pattern.compile(".*/([^/]+)@\\d{19}");
  private static final int PAGE = 256;
  private static final int REPEATS_PER_LOG_LINE = 10_000;

  private final ErasureRecords records;
  private final RegistryAccess registry;
  private final Executor threads;
  private final int capacity;

  /**
   * Files that were too old to be repeated. One outlives the registry's row for as long as a later
   * VM has the same name, and would be read by every reconciliation.
   */
  private FingerprintSet outdated = new FingerprintSet(0);

  /**
   * @param capacity how many files of a listing to remember. Each further one costs a request
   */
  public ErasureReconciler(ErasureRecords records, Executor threads, int capacity) {
    this.records = records;
    this.registry = records.registry();
    this.threads = threads;
    this.capacity = capacity;
  }

  /**
   * Repeats each erasure on the side that lacks it.
   *
   * @param thorough whether to read the files again that were too old the last time
   */
  public synchronized void reconcile(Instant now, boolean thorough) throws IOException {
    // In this order, an erasure that happens meanwhile is not mistaken for a lost one.
    FingerprintSet stored = new FingerprintSet(capacity);
    files()
        .eachPage(
            ErasureRecords.DIRECTORY,
            page -> page.stream().filter(FILE.asMatchPredicate()).forEach(stored::add));
    stored.seal();
    registry.awaitLinearizable();
    BitSet known = writeMissing(stored);
    if (thorough) {
      outdated = new FingerprintSet(0);
    }
    if (known.cardinality() < stored.size() || !stored.isComplete()) {
      repeatUnknown(stored, known, now);
    }
  }

  /** Returns the indexes of the stored files that the registry knows. */
  private BitSet writeMissing(FingerprintSet stored) throws IOException {
    BitSet known = new BitSet();
    long expired =
        registry.readLocal(
            view -> view.erasures().lastOlderThan(RecoveryRecordRows.TOMBSTONE_MILLIS));
    for (List<Erasure> page = records.after(0);
        !page.isEmpty();
        page = records.after(page.getLast().getNumber())) {
      for (Erasure erasure : page) {
        for (Erasure part : ErasureRecords.parts(erasure)) {
          String file = ErasureRecords.fileOf(part);
          int index = stored.indexOf(file);
          if (index >= 0) {
            known.set(index);
          } else if (erasure.getNumber() > expired
              && (stored.isComplete() || files().list(file, 1).isEmpty())) {
            // A store from before the erasure has these blobs again.
            records.condemn(part.getLocationsList());
            records.deleteQuarantined(part);
            records.write(part);
          }
        }
      }
    }
    return known;
  }

  private void repeatUnknown(FingerprintSet stored, BitSet known, Instant now) throws IOException {
    FingerprintSet stillOutdated = new FingerprintSet(capacity);
    long[] count = {0};
    files()
        .eachPage(
            ErasureRecords.DIRECTORY,
            page -> {
              if (!stored.isComplete()) {
                registry.awaitLinearizable();
              }
              Map<String, Future<Optional<Erasure>>> reads = new TreeMap<>();
              for (String file : Iterables.filter(page, FILE.asMatchPredicate()::test)) {
                int index = stored.indexOf(file);
                if (outdated.contains(file)) {
                  stillOutdated.add(file);
                } else if (index >= 0
                    ? !known.get(index)
                    : !stored.isComplete() && !isKnown(file)) {
                  reads.put(file, Threads.submit(threads, () -> read(file)));
                }
              }
              ListMultimap<String, Erasure> unknown =
                  MultimapBuilder.treeKeys().arrayListValues().build();
              for (var read : reads.entrySet()) {
                Erasure erasure =
                    Await.result(read.getValue(), Await.FOREVER, Await::asIoOrThrow).orElse(null);
                if (erasure != null && isOutdated(erasure, now)) {
                  stillOutdated.add(read.getKey());
                } else if (erasure != null) {
                  unknown.putAll(nameIn(read.getKey()), toRepeat(read.getKey(), erasure));
                  if (++count[0] % REPEATS_PER_LOG_LINE == 0) {
                    log.info("repeating the store's erasures: {} so far", count[0]);
                  }
                }
              }
              repeat(unknown);
            });
    stillOutdated.seal();
    outdated = stillOutdated;
  }

  private static boolean isOutdated(Erasure erasure, Instant now) {
    return erasure.getErasedAt() != 0
        && now.minusMillis(RecoveryRecordRows.TOMBSTONE_MILLIS).getEpochSecond()
            > erasure.getErasedAt();
  }

  private List<Erasure> toRepeat(String file, Erasure found) {
    // Older programs recorded only the locations. Those cannot delete a VM, so they have to wait
    // until a recovery has done that.
    if (found.getName().isEmpty() && isRecovering()) {
      return List.of();
    }
    Erasure.Builder erasure = found.toBuilder().setName(nameIn(file));
    return ErasureRecords.parts(erasure.build()).stream()
        .filter(part ->
            ErasureRecords.fileOf(part).equals(file) || !isKnown(ErasureRecords.fileOf(part)))
        .toList();
  }

  /** The erasures of different names share log entries. */
  private void repeat(ListMultimap<String, Erasure> byName) throws IOException {
    List<Future<Optional<String>>> tasks = new ArrayList<>();
    for (String name : byName.keySet()) {
      List<Erasure> erasures = byName.get(name).stream().distinct().toList();
      tasks.add(
          Threads.submit(
              threads,
              () -> {
                for (Erasure erasure : erasures) {
                  registry.proposeInTerm(
                      0,
                      Command.newBuilder()
                          .setRecoverErasure(
                              RecoverErasure.newBuilder()
                                  .setErasure(erasure)
                                  .setBackend(records.backend().get())));
                }
                return registry.readLocal(view -> view.erasedVms().survival(name));
              }));
    }
    tasks.forEach(task -> Await.failure(task, Await.FOREVER)); // none may outlive this call
    for (Future<Optional<String>> task : tasks) {
      Await.result(task, Await.FOREVER, Await::asIoOrThrow).ifPresent(log::warn);
    }
  }

  /**
   * Quarantines the erasures of a cluster that took the store by mistake. Repeating them would
   * destroy VMs that still run here, and the copies from which hosts can repair the store.
   */
  public void quarantineForeign() throws IOException {
    StoreMetadataFiles files = files();
    files.eachPage(
        ErasureRecords.DIRECTORY,
        page -> {
          registry.awaitLinearizable();
          for (String file : page) {
            if (FILE.matcher(file).matches() && wouldDeleteVm(file)) {
              log.warn("another cluster has erased the VM {}; this cluster keeps it", nameIn(file));
              files.put(file + ".foreign", files.read(file));
              files.delete(file);
            }
          }
        });
  }

  private boolean wouldDeleteVm(String file) throws IOException {
    String name = nameIn(file);
    VmRecord vm = registry.readLocal(view -> view.saves().vms().live(name)).orElse(null);
    return vm != null
        && !isKnown(file)
        && read(file)
            .filter(erasure -> erasure.getName().equals(name))
            .filter(erasure ->
                vm.getFirstNumber() < erasure.getRevision()
                    || ErasureRows.uids(erasure).contains(VmRows.uid(name, vm)))
            .isPresent();
  }

  /** Whether the registry has the erasure of a file. */
  private boolean isKnown(String file) {
    String name = nameIn(file);
    for (List<Erasure> page = after(name, 0);
        !page.isEmpty();
        page = after(name, page.getLast().getNumber())) {
      if (page.stream()
          .flatMap(erasure -> ErasureRecords.parts(erasure).stream())
          .anyMatch(part -> ErasureRecords.fileOf(part).equals(file))) {
        return true;
      }
    }
    return false;
  }

  private List<Erasure> after(String name, long number) {
    return registry.readLocal(view -> view.erasures().after(name, number, PAGE));
  }

  private static String nameIn(String file) {
    return file.substring(file.lastIndexOf('/') + 1, file.lastIndexOf('@'));
  }

  private boolean isRecovering() {
    return registry.readLocal(
        view -> view.recoveryRecords().owner().filter(StoreOwner::getRecovering).isPresent());
  }

  private Optional<Erasure> read(String file) throws IOException {
    try {
      Optional<Erasure> erasure =
          StoredMessages.decode(file, files().read(file), Erasure.getDefaultInstance());
      if (erasure.isEmpty()) {
        log.warn("the erasure in {} cannot be read; erase that VM again", file);
      }
      return erasure;
    } catch (NoSuchFileException e) {
      log.warn("the erasure in {} has disappeared; erase that VM again", file);
      return Optional.empty();
    }
  }

  private StoreMetadataFiles files() throws IOException {
    return records.store().files();
  }
}
