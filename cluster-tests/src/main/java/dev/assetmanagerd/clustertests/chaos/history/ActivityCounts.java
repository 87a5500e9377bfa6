package dev.assetmanagerd.clustertests.chaos.history;

/**
 * Counts how much a run can prove.
 *
 * @param faults faults that were injected and removed
 * @param writes acknowledged writes
 * @param reads successful reads; neither number counts images or sets, whose histories have no
 *     model
 */
public record ActivityCounts(long faults, long writes, long reads) {
  public static final ActivityCounts NONE = new ActivityCounts(0, 0, 0);

  /** Returns the amounts of a history. */
  public static ActivityCounts of(History history) {
    ActivityCounts amounts = NONE;
    for (FaultEvent fault : history.faults()) {
      amounts = amounts.with(fault);
    }
    for (Call call : history.calls()) {
      amounts = amounts.with(call);
    }
    return amounts;
  }

  /** Returns what was added after an earlier count. */
  public ActivityCounts since(ActivityCounts before) {
    return new ActivityCounts(faults - before.faults, writes - before.writes, reads - before.reads);
  }

  ActivityCounts with(HistoryEvent event) {
    if (event instanceof FaultEvent fault && !fault.begins()) {
      return new ActivityCounts(faults + 1, writes, reads);
    }
    if (event instanceof Call call
        && call.isOk()
        && call.kind().topic() != Topic.IMAGE
        && call.kind().topic() != Topic.SET) {
      return call.mustWrite()
          ? new ActivityCounts(faults, writes + 1, reads)
          : new ActivityCounts(faults, writes, reads + 1);
    }
    return this;
  }
}
