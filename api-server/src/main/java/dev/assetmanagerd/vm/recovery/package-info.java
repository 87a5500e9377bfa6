/**
 * The recovery records of VMs, and their reconciliation with the registry.
 *
 * <p>VMs must survive the loss of all nodes. So after committing a change to a VM, a node writes
 * the VM's metadata to {@code .notes/vms/} in the store, as a recovery record. If that write fails,
 * the leader repeats it later. Garbage collection keeps the blobs that a current record refers to.
 * Forced releases and changes of options wait only a second for their record.
 *
 * <p>A record is named {@code NAME@EPOCH@SEQUENCE}: the VM's name, a unique id of the leader's
 * term, and a counter of the VM's changes. The counter alone could not identify a change, because
 * its values repeat after a backup is restored.
 *
 * <p>After a restore, the registry and a record may disagree. To tell which is newer, the registry
 * remembers which changes it has applied to each VM, for up to 128 Raft terms. The outcomes are:
 *
 * <ul>
 *   <li>A record that is older than the registry, or missing, is rewritten.
 *   <li>The registry adopts a record that is newer, or that describes an unknown VM.
 *   <li>In a conflict, the side with a new save wins. If the other side also has one, or a running
 *       VM, both latest saves are kept.
 *   <li>If the latest save of a history lacks blobs, the intact saves of both sides stay. If there
 *       are none, a replaced save returns: the record lists a sample of those within {@code
 *       REPLACED_WINDOW}.
 *   <li>If a record is newer by its name but unreadable, blobs are kept as after a recovery, so
 *       that an operator can restore the file. Erasures wait for that too, or for {@code vm recover
 *       --skip-damaged}.
 * </ul>
 *
 * <p>Before a VM is started or changed, a node merges any newer record from the store, in case its
 * own database was rolled back. If the store does not answer within a second, the node proceeds
 * without it.
 *
 * <p>Revocations are in the store too, as numbered lists. A rollback makes their numbers
 * unreliable, so a starting node writes none until the newest list equals the registry's. A leader
 * that has never seen the two equal merges them. That also revokes again a certificate whose undo
 * the store has not recorded.
 */
@NullMarked
package dev.assetmanagerd.vm.recovery;

import org.jspecify.annotations.NullMarked;
