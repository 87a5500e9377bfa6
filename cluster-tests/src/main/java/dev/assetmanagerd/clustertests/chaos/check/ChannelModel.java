package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.Call;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One channel. The leader ends a move that waits for warm hosts at a time that no client sees, so a
 * state is the set of all channels that the answers so far allow. That needs no search.
 */
final class ChannelModel implements CallModel<Set<ChannelState>> {
  /** The effect of a call. The code is empty unless the call is refused. */
  private record Effect(ChannelState after, String code) {}

  @Override
  public Set<ChannelState> initial() {
    return Set.of(ChannelState.MISSING);
  }

  /** Even a read rules out some channels. */
  @Override
  public boolean isRead(Call call) {
    return false;
  }

  @Override
  public @Nullable Set<ChannelState> step(Set<ChannelState> state, Call call) {
    if (!call.input().candidates().isEmpty() && !call.isUnknown() && !call.isOk()) {
      return state; // about an asset; Projection and PrepareRaces judge that
    }
    Set<ChannelState> possible = new HashSet<>();
    for (ChannelState channel : state) {
      for (ChannelState before : meanwhile(channel)) {
        Effect effect = effect(before, call);
        if (call.isUnknown()
            || (effect.code().equals(AllowedErrorCodes.code(call))
                && effect.after().facts().entrySet().containsAll(call.facts().entrySet()))) {
          possible.add(effect.after());
        }
      }
    }
    return possible.isEmpty() ? null : Set.copyOf(possible);
  }

  /** A waiting move may still wait, be made, or be given up. */
  private static List<ChannelState> meanwhile(ChannelState channel) {
    return channel.warming().isEmpty()
        ? List.of(channel)
        : List.of(channel, channel.movedTo(channel.warming()), channel.waitingFor(""));
  }

  private static Effect effect(ChannelState channel, Call call) {
    String code = refusal(channel, call);
    if (!code.isEmpty()) {
      return new Effect(channel, code);
    }
    return new Effect(
        switch (call.kind()) {
          case MOVE_CHANNEL -> channel.movedTo(call.input().term(Terms.TARGET));
          case WARM_CHANNEL -> channel.waitingFor(call.input().term(Terms.TARGET));
          case ROLL_BACK_CHANNEL -> channel.rolledBack();
          case DELETE_CHANNEL -> ChannelState.MISSING;
          default -> channel;
        },
        "");
  }

  private static String refusal(ChannelState channel, Call call) {
    boolean found =
        switch (call.kind()) {
          case MOVE_CHANNEL, WARM_CHANNEL -> true;
          case ROLL_BACK_CHANNEL, DELETE_CHANNEL, GET_CHANNEL -> channel.exists();
          default -> !channel.target().isEmpty();
        };
    if (!found) {
      return "not_found";
    }
    String expected = call.input().term(Terms.EXPECTED);
    if (!expected.isEmpty() && Long.parseLong(expected) != channel.revision()) {
      return "aborted";
    }
    return call.kind() == Kind.ROLL_BACK_CHANNEL && !channel.canRollBack()
        ? "failed_precondition"
        : "";
  }
}
