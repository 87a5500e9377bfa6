package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.Rejection.Rule;

/** Creates the outcomes of commands that break a rule. */
public final class Rejections {
  private Rejections() {}

  /**
   * Returns an outcome that rejects a command for breaking {@code rule}.
   *
   * @param message names the value and the problem
   */
  public static Outcome rejected(Rule rule, String field, String message) {
    return Outcome.newBuilder()
        .setRejection(
            Rejection.newBuilder().setRule(rule).setField(field).setMessage(message).build())
        .build();
  }

  public static Outcome invalid(String field, String message) {
    return rejected(Rule.RULE_INVALID, field, message);
  }

  public static Outcome assetNotFound(String field, String id) {
    return rejected(Rule.RULE_ASSET_NOT_FOUND, field, "no asset has the id \"" + id + "\"");
  }
}
