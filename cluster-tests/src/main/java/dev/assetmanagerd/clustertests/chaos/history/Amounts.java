package dev.assetmanagerd.clustertests.chaos.history;

/**
 * Counts how much a run can prove.
 *
 * @param faults faults that were injected and removed
 * @param writes acknowledged writes
 * @param reads successful reads; neither number counts images or sets, whose histories have no
 *     model
 */
public record Amounts(long faults, long writes, long reads) {
  public static final Amounts NONE = new Amounts(0, 0, 0);

  /** Returns the amounts of a history. */
  public static Amounts of(History history) {
    Amounts amounts = NONE;
    for (FaultEvent fault : history.faults()) {
      amounts = amounts.with(fault);
    }
    for (Call call : history.calls()) {
      amounts = amounts.with(call);
    }
    return amounts;
  }

  /** Returns what was added after an earlier count. */
  public Amounts since(Amounts before) {
    return new Amounts(faults - before.faults, writes - before.writes, reads - before.reads);
  }

  Amounts with(HistoryEvent event) {
    if (event instanceof FaultEvent fault && !fault.begins()) {
      return new Amounts(faults + 1, writes, reads);
    }
    if (event instanceof Call call
        && call.isOk()
        && call.kind().topic() != Topic.IMAGE
        && call.kind().topic() != Topic.SET) {
      return call.mustWrite()
          ? new Amounts(faults, writes + 1, reads)
          : new Amounts(faults, writes, reads + 1);
    }
    return this;
  }
}
