package dev.assetmanagerd.vm.recovery;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import java.util.ArrayList;
import java.util.List;

/** Splits the merged state of a VM into commands that each fit into a log entry. */
final class VmMergeCommands {
  private static final int MAX_BYTES = 256 << 10;

  private VmMergeCommands() {}

  /** The commands change the VM atomically. */
  static List<Command.Builder> atomic(
      RecoveryRecord state, boolean changed, long expectedSequence, String storeId) {
    ByteString bytes = state.toByteString();
    List<Command.Builder> commands = new ArrayList<>();
    for (int start = 0; start < bytes.size(); start += MAX_BYTES) {
      commands.add(
          Command.newBuilder()
              .setMergeVm(
                  MergeVm.newBuilder()
                      .setName(state.getName())
                      .setExpectedSequence(expectedSequence)
                      .setStoreId(storeId)
                      .setNumber(commands.size())
                      .setPiece(
                          bytes.substring(start, Math.min(bytes.size(), start + MAX_BYTES)))));
    }
    commands
        .get(commands.size() - 1)
        .getMergeVmBuilder()
        .setChanged(changed)
        .setSha256(Hashing.sha256().hashBytes(bytes.toByteArray()).toString());
    return commands;
  }
}
