package dev.assetmanagerd.config;

import java.time.Duration;

/** The options that limit connections, calls and writes. */
public final class LimitOptions {
  public static final OptionGroup ALL = new OptionGroup("Limits");

  public static final Option<Integer> MAX_CONNECTIONS =
      ALL.add("MAX_CONNECTIONS", OptionTypes.integer(1, 1_000_000), "10000")
          .help("Most connections to the API. The node closes further ones at once.");

  public static final Option<Integer> MAX_CLIENT_CONNECTIONS =
      ALL.add("MAX_CLIENT_CONNECTIONS", OptionTypes.integer(1, 1_000_000), "1000")
          .help("Most connections to the API from one address.");

  public static final Option<Duration> IDLE_TIMEOUT =
      ALL.add("IDLE_TIMEOUT", OptionTypes.DURATION, "2m")
          .help(
              "How long a connection may stay open without a call, and how long the headers of a"
                  + " request may take to arrive.");

  public static final Option<Integer> MAX_CLIENT_CALLS =
      ALL.add("MAX_CLIENT_CALLS", OptionTypes.integer(1, 1_000_000), "2048")
          .help(
              "Most calls that one client may have in flight, including calls that wait for"
                  + " builds. Calls with the same name in their certificate or token come from one"
                  + " client; without a name, calls from the same address do. Each agent counts by itself.");

  public static final Option<Integer> MAX_CLIENT_RATE =
      ALL.add("MAX_CLIENT_RATE", OptionTypes.integer(0, 1_000_000), "0")
          .help(
              "Most calls per second of one client in the long run. After a pause, a client may"
                  + " make ten times as many at once. `0`: no limit.");

  public static final Option<Integer> MIN_REQUEST_RATE =
      ALL.add("MIN_REQUEST_RATE", OptionTypes.integer(0, 1 << 30), "1024")
          .help(
              "Fewest bytes per second at which a request, such as an upload, may arrive. A slower"
                  + " request is cut off after two minutes; only the time that the node waits for"
                  + " the client counts. `0`: only silent clients are cut off.");

  public static final Option<Duration> MAX_WRITE_WAIT =
      ALL.add("MAX_WRITE_WAIT", OptionTypes.DURATION, "1s")
          .help(
              "Longest time that writes may take on average. Above it, the node refuses some of"
                  + " the writes that begin something new, until the average is low enough again."
                  + " It never refuses writes that continue or end something, or the nodes' own"
                  + " writes.");

  private LimitOptions() {}

  public static NodeConfig.Limits read(Values values) {
    return new NodeConfig.Limits(
        values.get(MAX_CONNECTIONS),
        values.get(MAX_CLIENT_CONNECTIONS),
        values.get(IDLE_TIMEOUT),
        values.get(MAX_CLIENT_CALLS),
        values.get(MAX_CLIENT_RATE),
        values.get(MIN_REQUEST_RATE),
        values.get(MAX_WRITE_WAIT));
  }
}
