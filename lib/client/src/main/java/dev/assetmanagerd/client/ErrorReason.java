package dev.assetmanagerd.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import com.google.common.base.Enums;
import com.google.common.collect.ImmutableList;
import dev.assetmanagerd.model.ErrorInfos;
import io.grpc.Metadata;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Why a call failed, for callers that act on more than its code. The names and their values are
 * part of the API, and docs/api/reasons.md is generated from them.
 */
public enum ErrorReason {
  VM_NOT_FOUND(Code.NOT_FOUND, "No VM has this name.", "Create or undelete it."),
  VM_EXISTS(Code.ALREADY_EXISTS, "The name is taken.", "Use that VM, or another name."),
  VM_REPLACED(
      Code.FAILED_PRECONDITION, "The name now belongs to a VM with another uid.", "Drop the call."),
  VM_OWNED(
      Code.FAILED_PRECONDITION,
      "The VM has another owner.",
      "Use or release it on that host.",
      "owner_host",
      "owner_directory"),
  VM_RELEASING(
      Code.UNAVAILABLE,
      "The owner is still releasing the VM.",
      "Retry.",
      "owner_host",
      "owner_directory"),
  VM_NEVER_SAVED(
      Code.FAILED_PRECONDITION,
      "An adopted VM has no save yet.",
      "Save it, or adopt its directory again."),
  VM_DIVERGED(
      Code.FAILED_PRECONDITION, "A recovery found two histories.", "Choose one with `RestoreVm`."),
  NOT_OWNER(
      Code.FAILED_PRECONDITION,
      "This host or directory does not own the VM.",
      "Call the owner, and stop any guest here. To keep its changes, [adopt its directory](vms.md#adopting-a-directory) as a new VM.",
      "owner_host",
      "owner_directory"),
  STALE_TOKEN(
      Code.FAILED_PRECONDITION,
      "The ownership token or idempotency key belongs to an earlier run, or the key to an earlier save.",
      "Drop the call. For a new save, use a new key."),
  CLAIM_REJECTED(
      Code.FAILED_PRECONDITION,
      "The VM was released by force, or deleted.",
      "Stop the guest. To keep its changes, [adopt its directory](vms.md#adopting-a-directory) as a new VM."),
  OWNERSHIP_UNCONFIRMED(
      Code.FAILED_PRECONDITION,
      "The cluster does not know that this host owns the VM.",
      "Correct a changed `HOST_ID`, or see [recovery](vms.md#after-a-recovery)."),
  CHANGED_MEANWHILE(
      Code.ABORTED,
      "Another call has changed what this one relies on.",
      "Read it again, then retry. For a save, release the VM by force, and [adopt its directory](vms.md#adopting-a-directory) as a new VM."),
  STAMP_OUTDATED(
      Code.ABORTED,
      "Another attempt with this idempotency key has been refused.",
      "If you still want the change, [renew the stamp](README.md#refusals)."),
  CHECKPOINT_NOT_FOUND(
      Code.NOT_FOUND, "The VM has no such checkpoint or save.", "Choose one from `GetVm`."),
  CHECKPOINT_AMBIGUOUS(
      Code.INVALID_ARGUMENT,
      "Several checkpoints have this name.",
      "Remove one by its id.",
      "save_id"),
  TOO_MANY_CHECKPOINTS(
      Code.INVALID_ARGUMENT, "The VM keeps as many saves as it may.", "Remove checkpoints."),
  SAVE_PENDING(
      Code.UNAVAILABLE,
      "The latest save is still being uploaded.",
      "Retry.",
      "save_id",
      "owner_host"),
  SAVE_BLOCKED(
      Code.FAILED_PRECONDITION,
      "The cluster rejects a pending save for now.",
      "Fix the problem that `vm pending` shows.",
      "save_id",
      "owner_host"),
  SAVE_LOST(
      Code.ABORTED,
      "An accepted save cannot become the head.",
      "[Rescue or discard it](vms.md#a-lost-host).",
      "save_id"),
  SAVE_UNCONFIRMED(
      Code.FAILED_PRECONDITION,
      "The cluster does not confirm the awaited save, or this agent does not know the run.",
      "Keep the directory. Ask the agent that made the save, with its `save_id`.",
      "save_id"),
  SAVE_DISCARDED(Code.NOT_FOUND, "The save was discarded or deleted.", "Save again.", "save_id"),
  SAVE_DAMAGED(
      Code.DATA_LOSS,
      "Bytes of the save are missing or wrong.",
      "Save again, or restore an earlier save.",
      "save_id"),
  HOST_UNFIT(
      Code.FAILED_PRECONDITION,
      "The host or VMM does not meet the requirements in `unmet`.",
      "Choose another host. If `bootable` is `true`, you can set `boot_if_unfit` instead.",
      "unmet",
      "bootable"),
  ASSET_NOT_FOUND(
      Code.NOT_FOUND, "There is no such asset, set or channel.", "Upload it, or correct its name."),
  ASSET_UNUSABLE(
      Code.FAILED_PRECONDITION,
      "The asset is unfinished, damaged or unreadable here.",
      "See its state with `asset get`, and upload it again."),
  ASSET_UNTRUSTED(
      Code.FAILED_PRECONDITION,
      "The asset is revoked, or lacks a required signature.",
      "Sign it, or use another."),
  SESSION_NOT_FOUND(Code.NOT_FOUND, "The lease session has ended.", "Open a new one."),
  SETTINGS_UNUSABLE(
      Code.FAILED_PRECONDITION,
      "The image cannot read settings, or the saved ones are damaged.",
      "Use an image with an init, or set `replace_settings`."),
  DIRECTORY_IN_USE(
      Code.FAILED_PRECONDITION,
      "The directory holds another VM, or unsaved data.",
      "Use a new directory.",
      "vm"),
  DIRECTORY_UNUSABLE(
      Code.FAILED_PRECONDITION,
      "The directory was replaced, is not writable, holds no prepared set, or holds a disk that a VM has written to.",
      "If it is a copy of the VM's directory, [adopt it](vms.md#moving-a-hosts-data). Otherwise prepare in another one."),
  DIRECTORY_FORBIDDEN(
      Code.PERMISSION_DENIED,
      "The directory is outside `PREPARE_ROOTS` or on another host, or the caller may not change the VM in it.",
      "Correct the path or the endpoint, or use a new directory."),
  FILE_NOT_FOUND(
      Code.NOT_FOUND,
      "A file or directory does not exist.",
      "Write it, or correct its name.",
      "file"),
  FILE_UNREADABLE(
      Code.FAILED_PRECONDITION,
      "The agent cannot or may not copy a file.",
      "Let the agent read it, and replace a hard link with a copy.",
      "file"),
  FILE_NOT_SAVED(
      Code.FAILED_PRECONDITION,
      "The save would leave out a file or drive that the VM may need.",
      "Put it directly into the VM's directory and declare it as a disk, or name it in `omit`.",
      "file"),
  FILE_INCOMPLETE(
      Code.FAILED_PRECONDITION,
      "A file is empty.",
      "Write it again, or name it in `omit`.",
      "file"),
  VM_RUNNING(
      Code.FAILED_PRECONDITION,
      "A process has a disk of the VM open, or the agent cannot tell.",
      "Call `SaveRunningVm`, or end the VMM first.",
      "file"),
  VMM_UNREACHABLE(
      Code.FAILED_PRECONDITION,
      "No VMM listens on this socket in the VM's directory.",
      "Correct the path. If the VMM has ended, call `SaveVm`."),
  VMM_FAILED(
      Code.FAILED_PRECONDITION,
      "The VMM has refused a request, has not answered in time, or has ended.",
      "Fix the cause in the message, and save again."),
  SNAPSHOT_UNVERIFIED(
      Code.FAILED_PRECONDITION,
      "The agent cannot check a snapshot that its caller has taken.",
      "Call `SaveRunningVm`, or take a full snapshot and set `assume_consistent`.",
      "file"),
  SNAPSHOT_INCONSISTENT(
      Code.FAILED_PRECONDITION,
      "The guest has run during its save.",
      "Save again, and do not resume the guest meanwhile.",
      "file"),
  QUOTA_EXCEEDED(Code.RESOURCE_EXHAUSTED, "A quota is full.", "Delete data, or raise the quota."),
  HOST_FULL(
      Code.RESOURCE_EXHAUSTED,
      "The host's disk, cache or queue of saves is full.",
      "Free space, raise `MAX_CACHE_SIZE`, or wait for uploads."),
  HOST_MISCONFIGURED(
      Code.FAILED_PRECONDITION,
      "The host lacks a tool, privilege or setting.",
      "Run `doctor` there, and add what it lacks."),
  OVERLOADED(Code.RESOURCE_EXHAUSTED, "Too many calls are waiting.", "Retry."),
  STORE_FULL(Code.RESOURCE_EXHAUSTED, "The blob store is full.", "Free space."),
  RECOVERY_RECORD_DAMAGED(
      Code.DATA_LOSS,
      "A recovery record is unreadable.",
      "Restore it, or run `vm recover --skip-damaged`."),
  STORE_NOT_OWNED(
      Code.FAILED_PRECONDITION,
      "The cluster is recovering, or another cluster owns its store.",
      "Run `vm recover --dry-run`, which says why."),
  STORE_MOVING(
      Code.FAILED_PRECONDITION,
      "A move of the store does not allow the call.",
      "Finish or abort the move."),
  NOT_AN_AGENT(
      Code.FAILED_PRECONDITION,
      "A node received a call for an agent.",
      "Call the agent of the VM's host."),
  UPGRADE_NEEDED(
      Code.FAILED_PRECONDITION, "A node or the format level is too old.", "Upgrade the cluster."),
  OTHER_CLUSTER(
      Code.UNAVAILABLE,
      "The node belongs to another cluster than the agent.",
      "Correct the agent's endpoints."),
  COMPLETION_RUNNING(Code.UNAVAILABLE, "Another call is completing the same upload.", "Retry."),
  PACKING_REFUSED(
      Code.INVALID_ARGUMENT, "The node cannot read a packed chunk.", "Send plain chunks."),
  BASE_UNREADABLE(
      Code.FAILED_PRECONDITION,
      "The node cannot read the base of an upload.",
      "Send it without a base."),
  CHECKSUM_MISMATCH(
      Code.INVALID_ARGUMENT,
      "The uploaded bytes have another digest than announced.",
      "Upload them again."),
  TOO_MANY_STREAMS(
      Code.RESOURCE_EXHAUSTED, "The node is receiving as many uploads as it may.", "Retry."),
  /** Within a command: the connection or its handshake has failed. */
  NOT_CONNECTED,
  /** Within a command: it has sent plain text to a port with TLS. */
  NEEDS_TLS,
  /** Within a command: its file was written during the upload. */
  FILE_CHANGED,
  /** Within a pull: the fault is with the server or what it sent, so another may do better. */
  SOURCE_FAILED,
  /** No reason, or one that only a newer program knows. */
  OTHER;

  private static final Metadata.Key<byte[]> SUBJECT =
      Metadata.Key.of("assetmanager-subject-bin", Metadata.BINARY_BYTE_MARSHALLER);

  /** A longer text is no id, and might not fit into the trailers. */
  private static final int MAX_SUBJECT_CHARS = 512;

  private final Code usualCode;
  final String meaning;
  final String remedy;
  final ImmutableList<String> keys;

  /** For reasons that only our own programs act on. */
  ErrorReason() {
    this(Code.UNKNOWN, "", "");
  }

  ErrorReason(Code usualCode, String meaning, String remedy, String... keys) {
    this.usualCode = usualCode;
    this.meaning = meaning;
    this.remedy = remedy;
    this.keys = ImmutableList.copyOf(keys);
  }

  /** Whether the manual lists this reason, so that servers may send it. */
  public boolean isDocumented() {
    return !meaning.isEmpty();
  }

  /** Returns a new error with this reason and its usual code. */
  public StatusRuntimeException error(String message) {
    return error(message, Map.of());
  }

  public StatusRuntimeException error(String message, Map<String, String> values) {
    return addTo(usualCode.toStatus().withDescription(message).asRuntimeException(), values);
  }

  /** Returns a copy of the error that has this reason instead of any other. */
  public StatusRuntimeException addTo(StatusRuntimeException error) {
    return addTo(error, Map.of());
  }

  public StatusRuntimeException addTo(StatusRuntimeException error, Map<String, String> values) {
    return ErrorInfos.with(error, name(), values);
  }

  /** Returns a copy of the error that has this reason, and the id that the error is about. */
  public StatusRuntimeException addTo(StatusRuntimeException error, String subject) {
    StatusRuntimeException copy = addTo(error);
    if (subject.length() <= MAX_SUBJECT_CHARS) {
      Objects.requireNonNull(copy.getTrailers()).put(SUBJECT, subject.getBytes(UTF_8));
    }
    return copy;
  }

  /** Returns the id that the error is about, if the node has named one. */
  public static Optional<String> subjectOf(StatusRuntimeException error) {
    byte[] subject = error.getTrailers() == null ? null : error.getTrailers().get(SUBJECT);
    return Optional.ofNullable(subject).map(bytes -> new String(bytes, UTF_8));
  }

  public static ErrorReason of(StatusRuntimeException error) {
    String name = error.getTrailers() == null ? null : error.getTrailers().get(ErrorInfos.TRAILER);
    if (name == null) {
      return CallFailedException.needsTls(error.getStatus()) ? NEEDS_TLS : OTHER;
    }
    return Enums.getIfPresent(ErrorReason.class, Ascii.toUpperCase(name)).or(OTHER);
  }
}
