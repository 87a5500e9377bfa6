package dev.assetmanagerd.config;

import java.time.Duration;

/** The options for the audit trail. */
public final class AuditOptions {
  public static final OptionGroup ALL = new OptionGroup("Audit trail");

  public static final Option<Duration> AUDIT_RETENTION =
      ALL.add("AUDIT_RETENTION", OptionTypes.AGE_OR_ZERO, "168h")
          .help(
              "How long the record of a change is kept. `0s`: nothing is recorded, and older"
                  + " records are deleted. The leader's value applies, so set the same on all"
                  + " nodes.");

  public static final Option<Integer> AUDIT_MAX_EVENTS =
      ALL.add("AUDIT_MAX_EVENTS", OptionTypes.integer(1, 100_000_000), "1000000")
          .help(
              "Maximum number of audit records. Above it, the oldest records are deleted "
                  + "even before AUDIT_RETENTION has passed. A million take about 250 MB on every"
                  + " node.");

  private AuditOptions() {}
}
