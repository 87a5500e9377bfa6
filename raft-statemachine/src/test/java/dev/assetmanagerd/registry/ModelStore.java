package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MoveStore;
import dev.assetmanagerd.log.v1.Rejection;
import java.util.Optional;

/** Moves of the store that never finish. {@link StoreRulesTest} has the last step. */
final class ModelStore {
  private String running = "";

  Optional<String> refusal(Command command) {
    if (command.getOpenUpload().getDirect() && !running.isEmpty()) {
      return Optional.of(Model.no(Rejection.Rule.RULE_STORE_MOVE, "direct"));
    }
    return command.getRegisterAsset().getStoreId().isEmpty()
        ? Optional.empty()
        : Optional.of(Model.no(Rejection.Rule.RULE_STORE_LEFT, ""));
  }

  boolean isMoving() {
    return !running.isEmpty();
  }

  String move(MoveStore command) {
    if (running.isEmpty() ? !command.hasBegin() : !running.equals(command.getId())) {
      return Model.no(Rejection.Rule.RULE_STORE_MOVE, "id");
    }
    running = command.hasAbort() ? "" : command.getId();
    return "moving " + running;
  }
}
