/**
 * Saves VMs. The steps of the pipeline are the subpackages: vmm, inventory, validate, capture,
 * journal and upload.
 *
 * <h2>Taking the snapshot</h2>
 *
 * <p>{@code RunningVmSave} takes each snapshot in these steps:
 *
 * <ol>
 *   <li>It asks the VMM for its state and drives, waits for disk space ({@code SaveSpace}, {@code
 *       CaptureEstimate}), creates the snapshot's files, and validates the save while the guest
 *       still runs.
 *   <li>It notes that it is pausing the guest ({@code PausedGuests}), pauses it, and requests the
 *       snapshot.
 *   <li>It copies the changes, and confirms that the guest is still paused. A full snapshot is
 *       copied later, because the guest cannot change it.
 *   <li>It resumes the guest, copies a full snapshot, commits the journal entry, and deletes the
 *       snapshot's files and the note. With {@code release}, the guest stays paused.
 * </ol>
 *
 * <p>After a failure or a crash, the note makes the agent resume the guest ({@code GuestResumer}).
 *
 * <p>A VMM resets its dirty-page tracking with each snapshot, even if that is never saved. So the
 * agent requests a diff only while it knows the base, which it forgets before each request and
 * learns again from each committed save ({@code DiffBases}). The base is kept only in memory: a
 * crash costs one full snapshot, and never a wrong page.
 *
 * <h2>The pipeline</h2>
 *
 * <p>{@code SaveVmHandler} answers {@code SaveRunningVm} and {@code SaveVm}, {@code SaveRunner}
 * recognises replays, and {@code SavePipeline} makes the save. Each step is a Java package below
 * {@code agent/save}. A save builds on its parent. Its journal entry is the message {@code
 * SaveEntry}. Entries without a claim come from {@code PublishSnapshot} of 0.4.0 or earlier; they
 * are still uploaded, with their leases.
 *
 * <ul>
 *   <li>{@code inventory} opens each file once, and gives it a role. It returns {@code SaveInput}.
 *   <li>{@code validate} checks that no file is left out, without I/O. It returns {@code SavePlan},
 *       or a rejection.
 *   <li>{@code capture} links what comes from the parent, copies the changes, and reserves space
 *       for the upload. It returns {@code CapturedSave}.
 *   <li>{@code journal} flushes the copy, and writes its entry. It returns {@code SaveEntry}.
 *   <li>{@code pack} writes packs from that copy, and chooses merges that fit the quotas. It
 *       returns {@code Variant}.
 *   <li>{@code upload} stores the packs, and registers the set. It returns a durable save.
 * </ul>
 *
 * <p>Until a save is uploaded, it keeps hard links to the earlier files that it builds on. If the
 * cluster loses those files meanwhile, the agent uploads them too. A pending save never expires.
 *
 * <h2>Shortcuts</h2>
 *
 * <p>Hashing all of a large VM takes seconds, so saves and resumes use these shortcuts to skip
 * unchanged data. A step whose shortcut is unavailable reads everything. No shortcut trusts the
 * modification times of the VM's files.
 *
 * <ul>
 *   <li>The capture on XFS reflinks a disk, and copies the extents not shared with its reflink from
 *       the last prepare or save ({@code DiskReferences}, {@code FileExtents}). This relies on two
 *       flushed files that no VM can write to; any unexpected flag counts as a change.
 *   <li>The capture elsewhere compares each page with its fingerprint in the parent's {@code
 *       PageHashTable}. This relies on a universal hash with a secret random key, which misses a
 *       changed page with a probability of about 2^-60 at most.
 *   <li>The pack hashes only the diff, and takes the other hashes from the table ({@code
 *       PageHashScan}). This relies on the CRCs of the diff and the table.
 *   <li>The merge reads only the upper layers ({@code LayerMergeOptions}). This relies on the table
 *       for their pages, and their checksums after the read.
 *   <li>The resume with reflinks patches a reflink of an earlier version ({@code PackExpansion},
 *       {@code PendingFileReflink}). This relies on the tree digest or the diff's CRC for the
 *       patch; the cache for the rest.
 *   <li>The return after a merge or restore patches a reflink of the host's last version ({@code
 *       LastVersions}). This relies on the tree digest; on a mismatch, all members are read.
 *   <li>The return without reflinks hashes only the pages that differ from an earlier table. This
 *       relies on fingerprints for the others.
 *   <li>The resume in place keeps a disk ({@code DiskReuse}). This relies on a read of the whole
 *       disk, and a write lease, which shows that nobody has it open.
 * </ul>
 *
 * <p>On XFS, unwritten blocks are read too if the disk has shrunk or cannot be reflinked, if its
 * previous save is lost, if the writes form over 50,000 ranges, and in the first save of a VM that
 * was adopted, or started by version 0.3.0.
 *
 * <p>Reflinks share damaged blocks too, so two rules limit these shortcuts:
 *
 * <ul>
 *   <li><b>A shared block is never a write.</b> A save's reflink enters the cache only if all its
 *       unwritten blocks are those of the verified parent. Otherwise the cache gets a patched
 *       reflink of that parent.
 *   <li><b>Any damage makes every file unverified</b>, in the cache's index and in pending saves
 *       ({@code CacheContents.report}). From then on ({@code CACHE_DIR/damaged}), an unverified
 *       file is read from memory and with direct I/O, because either can be wrong alone.
 * </ul>
 *
 * <p>Concurrent saves may use a third of the agent's heap to track changed pages ({@code
 * SaveHeapLimiter}). Further saves with many ranges wait their turn. A quarter is for {@code
 * PackThreads}, where waiting guests go before uploads.
 *
 * <h2>Untrusted directories</h2>
 *
 * <p>A VM's user can change its directory at any time, so code that touches one follows these
 * rules:
 *
 * <ul>
 *   <li>Take a handle first, and check the type through it. Never open or list by name, because the
 *       name may lead to a FIFO by then ({@code PathHandle}).
 *   <li>Read a file only while its handle keeps it open. That first open does not wait for a lease,
 *       and no new lease is granted meanwhile ({@code PathHandle.readable}).
 *   <li>Keep a limited number of names and ranges. Joined ranges are enough to skip zeros, but a
 *       diff needs exact ones ({@code VmFiles}, {@code BoundedRanges}).
 *   <li>Send the VMM only fixed requests, limit the size and time of each answer, and never open a
 *       path from one ({@code VmmConnection}, {@code VmmFiles}).
 *   <li>Expect any call to be slow. Threads that all VMs share must not queue up behind one VM's
 *       lock ({@code VmCallShares}, {@code CallLocks}).
 * </ul>
 *
 * <h2>Files</h2>
 *
 * <ul>
 *   <li>the VM's directory: disks, settings, and what the VMM writes. Flushed: by prepares and
 *       saves, except memory and state.
 *   <li>{@code AGENT_DIR/directories/}: for each directory: its set, its last save, file times, and
 *       its files at the last stop ({@code CopyCheck}). Flushed: by {@code PrepareVm}, and before
 *       an entry ends; until then the entry has a copy.
 *   <li>{@code CACHE_DIR/pending/TOKEN/}: copies ({@code .plain}, {@code .diff}), links to the
 *       parent ({@code .link*}), packs, tables, clones and reserved space. Flushed: copies and
 *       links, before the entry.
 *   <li>{@code CACHE_DIR/pending/TOKEN/entry}: the entry, named {@code disposable} unless the save
 *       is pending. Flushed: before the answer.
 *   <li>{@code CACHE_DIR/references/}: on XFS, a reflink of each disk of the VMs that this host
 *       owns. Flushed: never; a save can do without.
 *   <li>{@code AGENT_DIR/snapshots/TOKEN}: the entry again, which wins if the two differ. It
 *       outlasts the upload, to answer replays. Flushed: before the answer.
 *   <li>{@code AGENT_DIR/pauses/}: the guests that a save has paused. Flushed: no, because no guest
 *       survives a power cut.
 *   <li>{@code AGENT_DIR/grants/}: the users whom running or failed prepares may have let read
 *       shared memory. Flushed: no.
 *   <li>{@code AGENT_DIR/calls/}: an hour of answers to keyed calls, and of ended claims. Flushed:
 *       before the answer, or before the claim is removed.
 *   <li>{@code AGENT_DIR/answered-saves}: the saves whose keyed calls were answered. Flushed:
 *       within a second of the answer, and at a stop.
 *   <li>{@code AGENT_DIR/claims/}: the VMs that this host owns. Flushed: before the cluster hears
 *       of a change.
 * </ul>
 *
 * <h2>Lock order</h2>
 *
 * <p>A thread takes locks only in this order:
 *
 * <ol>
 *   <li>the target directory of a prepare ({@code PrepareVmHandler})
 *   <li>the VM's reports ({@code VmStateReporter})
 *   <li>the VM ({@code VmOwnership}), for a whole prepare or save
 *   <li>the upload queue
 *   <li>the journal, only while it changes an entry
 * </ol>
 *
 * <h2>A crash at each step</h2>
 *
 * <ul>
 *   <li>If the agent stops before the capture: at its next start, there is no save, and a guest
 *       that the agent has paused is resumed. The caller repeats the call.
 *   <li>If the agent stops during the capture, or with an unfinished copy: at its next start, the
 *       directory marked {@code disposable} is deleted. The caller repeats the call.
 *   <li>If the agent stops after renaming {@code disposable} to {@code entry}, <b>the commit
 *       point</b>: at its next start, the save is pending; the second entry and the directory's
 *       record are restored from the first. The caller gets the same answer for the same
 *       idempotency key.
 *   <li>If the agent stops while packing or uploading: at its next start, intact packs are reused,
 *       and the upload starts again. The caller waits.
 *   <li>If the agent stops after the cluster has registered the set: at its next start, the same
 *       request finds that set. The caller waits.
 *   <li>If the agent stops after the entry says "durable": at its next start, the pending files are
 *       deleted, and a requested release is sent. The caller waits.
 * </ul>
 *
 * <h2>What a save reads</h2>
 *
 * <p>Of a file with over 16 MiB of data that was saved before, a save reads a memory diff once, and
 * on XFS only the written blocks of a disk. On ext4, {@code SaveRunningVm} reads a disk and a full
 * memory file once. Other saves read them twice, and so do all saves of persistent memory and of
 * QEMU's memory files.
 */
@NullMarked
package dev.assetmanagerd.agent.save;

import org.jspecify.annotations.NullMarked;
