package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.ExactAsset;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.Optional;

/** Rejects a command of any kind if its objects are no longer those that its caller has seen. */
public final class ExpectedObjects {
  private ExpectedObjects() {}

  /** An asset that is missing is left to the command's own rules. */
  public static Optional<Outcome> refusal(Command command, Transaction tx) {
    if (command.hasExpectedChannel()) {
      String name = command.getExpectedChannel().getName();
      Channel present = tx.channels().find(name).orElse(Channel.newBuilder().setName(name).build());
      if (!present.equals(command.getExpectedChannel())) {
        return Optional.of(changed("the channel \"" + name + "\" has changed meanwhile"));
      }
    }
    for (ExactAsset expected : command.getExpectedAssetsList()) {
      Optional<Outcome> refusal =
          AssetRows.withoutLabels(tx.sql, expected.getId())
              .flatMap(present -> refusal(expected, present));
      if (refusal.isPresent()) {
        return refusal;
      }
    }
    return Optional.empty();
  }

  /** Empty if the asset that has the id now is the expected one. */
  public static Optional<Outcome> refusal(ExactAsset expected, AssetOrBuilder present) {
    return exact(present).equals(expected)
        ? Optional.empty()
        : Optional.of(
            changed("another asset has got the id \"" + expected.getId() + "\" meanwhile"));
  }

  public static ExactAsset exact(AssetOrBuilder asset) {
    return ExactAsset.newBuilder()
        .setId(asset.getId())
        .setChecksum(asset.getChecksum())
        .setCreatedAt(asset.getCreatedAt())
        .build();
  }

  /** Rejects a command whose field {@code expected} no longer describes a setting. */
  static Outcome changedMeanwhile(String setting) {
    return Rejections.rejected(
        Rule.RULE_CHANGED,
        "expected",
        "another call has changed " + setting + " meanwhile; try again");
  }

  private static Outcome changed(String message) {
    return Rejections.rejected(Rule.RULE_CHANGED, "exact", message);
  }
}
