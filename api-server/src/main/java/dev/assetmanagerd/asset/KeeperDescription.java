package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Kind;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Reason;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.model.LeaseQuery;
import dev.assetmanagerd.registry.retention.Keeper;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.vm.ScopeVisibility;
import dev.assetmanagerd.retention.v1.RetentionRule;
import java.time.Instant;
import java.util.List;

/** Says in words what keeps an asset, for explanations and for refused deletions. */
public final class KeeperDescription {
  private static final int PAGE = 1000;
  private static final int MAX_LEASES = 100_000;

  private KeeperDescription() {}

  /**
   * Describes one keeper.
   *
   * @param now Unix seconds
   */
  public static Reason of(RegistryView view, Asset asset, Keeper keeper, long now) {
    if (view.visibility() instanceof ScopeVisibility scope && isOutside(view, scope, keeper)) {
      return reason(
          Kind.KIND_UNSPECIFIED, "a channel or a set outside the caller's scope keeps it");
    }
    return switch (keeper) {
      case Keeper.InChannel(var holder) -> inChannel(view, holder, asset);
      case Keeper.ForImageName(String name, boolean rolledBack) ->
          reason(
              Kind.KIND_KEPT_FOR_IMAGE_NAME,
              "the image "
                  + name
                  + (rolledBack
                      ? " was rolled back to it"
                      : " moves to it when the hosts are warm"));
      case Keeper.InSet(String set) ->
          reason(
              Kind.KIND_IN_SET,
              "it is a member of set "
                  + set
                  + RetainedSaveDescription.find(view, set)
                      .filter(save -> !view.visibility().hides(set))
                      .map(save -> ", which is " + save.text())
                      .orElse(""));
      case Keeper.ForVm(String vm) ->
          reason(
              Kind.KIND_KEPT_FOR_VM,
              "the VM "
                  + vm
                  + " keeps it"
                  + RetainedSaveDescription.find(view, asset.getId())
                      .filter(save -> !save.checkpoint().isEmpty())
                      .map(save -> " as the checkpoint " + ApiErrors.quoted(save.checkpoint()))
                      .orElse(""));
      case Keeper.Leased _ -> reason(Kind.KIND_LEASED, holding(view, asset.getId()).text());
      case Keeper.InDirectory(var host) ->
          reason(
              Kind.KIND_IN_DIRECTORY,
              "host %s has a directory that was prepared from it (its report expires in %s unless it is repeated); there, \"assetmanagerd directories --asset %s\" shows whether a process uses it. If the host is gone, run \"assetmanagerd host retire %1$s\""
                  .formatted(
                      host.id(), DurationFormatter.text(host.leftMillis() / 1000), asset.getId()));
      case Keeper.DefaultKernel _ ->
          reason(
              Kind.KIND_KEPT_KERNEL, "the retention rule kernels keeps it as the default kernel");
      case Keeper.AmongNewest(var rule) ->
          reason(
              rule.equals(RetentionPolicy.KERNELS) ? Kind.KIND_KEPT_KERNEL : Kind.KIND_KEPT_BY_RULE,
              "the retention rule %s keeps it as %s"
                  .formatted(rule.getName(), newest(rule, asset)));
      case Keeper.RecentUse(var age) ->
          reason(Kind.KIND_USED_RECENTLY, recent(view, asset, age, now));
    };
  }

  private static boolean isOutside(RegistryView view, ScopeVisibility scope, Keeper keeper) {
    return switch (keeper) {
      case Keeper.InChannel(var holder) ->
          view.channels().find(holder.channel()).filter(scope::reads).isEmpty();
      case Keeper.InSet(String set) -> scope.hides(set);
      default -> false;
    };
  }

  /** Returns for example "one of the 10 newest with service=api". */
  public static String newest(RetentionRule rule, Asset asset) {
    String value = asset.getLabelsOrDefault(rule.getPer(), "");
    String group =
        value.isEmpty()
            ? " without the label " + rule.getPer()
            : " with " + rule.getPer() + "=" + value;
    return (rule.getKeep() == 1 ? "the newest" : "one of the " + rule.getKeep() + " newest")
        + (rule.getPer().isEmpty() ? "" : group);
  }

  /** Returns the words that follow an age, if a rule has set it. */
  public static String source(RetentionPolicy.Age age) {
    return age.rule().isEmpty() ? "" : " (the age of the retention rule " + age.rule() + ")";
  }

  private static String recent(RegistryView view, Asset asset, RetentionPolicy.Age age, long now) {
    long idle = now - asset.getLastAccessedAt();
    if (view.isIdle(asset, IdleThreshold.at(now, age.seconds()))) {
      return "its last lease has just expired, which counts as use";
    }
    return (idle < age.seconds()
            ? usedRecently(asset, idle, age.seconds())
            : unconfirmed(idle, age.seconds()))
        + source(age);
  }

  private static Reason inChannel(RegistryView view, ChannelRows.Holder holder, Asset asset) {
    String how =
        switch (holder.role()) {
          case TARGET -> " points to it";
          case NEXT -> " moves to it when the hosts are warm";
          case EARLIER ->
              view.channels().history(holder.channel()).stream()
                      .anyMatch(move ->
                          move.getAssetId().equals(asset.getId())
                              && move.getChecksum().equals(asset.getChecksum()))
                  ? " keeps it for a rollback"
                  : " keeps its id as an earlier target, but cannot roll back to it: the id had other bytes then";
        };
    return reason(Kind.KIND_IN_CHANNEL, "channel " + holder.channel() + how);
  }

  private static String usedRecently(Asset asset, long idle, long idleSeconds) {
    return "it was last used %s ago, at %s; unless something holds it, it is garbage after %s without use, which is in %s, at %s"
        .formatted(
            DurationFormatter.text(Math.max(0, idle)),
            Instant.ofEpochSecond(asset.getLastAccessedAt()),
            DurationFormatter.text(idleSeconds),
            DurationFormatter.text(idleSeconds - idle),
            Instant.ofEpochSecond(asset.getLastAccessedAt() + idleSeconds));
  }

  private static String unconfirmed(long idle, long idleSeconds) {
    return ("by the wall clock it was last used %s ago, but this cluster has not had a leader for half"
            + " of %s since; the clock was wrong, or the cluster down")
        .formatted(DurationFormatter.text(idle), DurationFormatter.text(idleSeconds));
  }

  /**
   * The live leases of an asset.
   *
   * @param count their number
   * @param endless how many of them never expire
   * @param lastEndMillis how long the longest of the others lives
   * @param all whether all leases were counted
   */
  private record Holding(int count, int endless, long lastEndMillis, boolean all) {
    String text() {
      String holders =
          (all ? "" : "at least ") + count + (count == 1 ? " lease holds it" : " leases hold it");
      if (endless > 0) {
        return holders
            + "; %d of them %s no end and must be released"
                .formatted(endless, endless == 1 ? "has" : "have");
      }
      return holders
          + "; the last one ends in %s unless it is renewed"
              .formatted(DurationFormatter.text((lastEndMillis + 999) / 1000));
    }
  }

  private static Holding holding(RegistryView view, String assetId) {
    int count = 0;
    int endless = 0;
    long lastEnd = 0;
    String afterId = null;
    List<Lease> page;
    do {
      page = view.leases().list(new LeaseQuery(assetId, null, null, null, afterId, PAGE));
      for (Lease lease : page) {
        count++;
        endless += lease.getExpiresInMillis() == 0 ? 1 : 0;
        lastEnd = Math.max(lastEnd, lease.getExpiresInMillis());
        afterId = lease.getId();
      }
    } while (page.size() == PAGE && count < MAX_LEASES);
    return new Holding(count, endless, lastEnd, page.size() < PAGE);
  }

  public static Reason reason(Kind kind, String message) {
    return Reason.newBuilder().setKind(kind).setMessage(message).build();
  }
}
