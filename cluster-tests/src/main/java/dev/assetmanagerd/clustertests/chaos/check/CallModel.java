package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.Call;

/**
 * A model whose operations are whole calls: those that succeeded, were refused by a rule, or are
 * writes of unknown outcome. The last sort counts as having taken effect, with any answer.
 *
 * @param <S> states, which are small
 */
interface CallModel<S> extends Model<S, Call> {
  @Override
  default boolean isRead(Call call) {
    return !call.kind().isWrite();
  }

  @Override
  default String describe(S state) {
    return state.toString();
  }

  @Override
  default int sizeOf(S state) {
    return 1024;
  }
}
