package dev.assetmanagerd.text;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads and writes durations such as {@code 30s}, {@code 1h30m} and {@code 1 day}. */
public final class DurationText {
  private static final Pattern PART =
      Pattern.compile("\\G([0-9]{1,9}(?:\\.[0-9]{1,9})?)\\h*([A-Za-z]+)\\h*");
  private static final Pattern MINUTES_OR_MONTHS = Pattern.compile("([0-9.]+)\\h*m\\h*");
  private static final Duration LONGEST = Duration.ofDays(36_525);

  private DurationText() {}

  /**
   * Reads a duration of up to a hundred years, to the millisecond.
   *
   * @throws IllegalArgumentException if the text is none; {@link AmbiguousTextException} if it has
   *     several meanings
   */
  public static Duration parse(String typed) {
    String text = typed.strip();
    if (text.equals("0")) {
      return Duration.ZERO;
    }
    if (text.matches("[0-9]+")) {
      throw new AmbiguousTextException("the duration needs a unit, as in " + text + "s");
    }
    Matcher part = PART.matcher(text);
    BigDecimal millis = BigDecimal.ZERO;
    int end = 0;
    while (part.find()) {
      millis =
          millis.add(
              new BigDecimal(part.group(1))
                  .multiply(BigDecimal.valueOf(unit(part.group(2)).toMillis())));
      end = part.end();
    }
    if (end == 0
        || end < text.length()
        || millis.compareTo(BigDecimal.valueOf(LONGEST.toMillis())) > 0) {
      throw new IllegalArgumentException();
    }
    return Duration.ofMillis(millis.longValue());
  }

  /**
   * Like {@link #parse}, for how long data is kept. It refuses {@code 6m}, because months are
   * common here, and minutes instead would delete the data.
   */
  public static Duration parseAge(String typed) {
    Duration age = parse(typed);
    Matcher ambiguous = MINUTES_OR_MONTHS.matcher(typed.strip());
    if (ambiguous.matches() && !age.isZero()) {
      throw new AmbiguousTextException(
          "m may mean minutes or months; write %smin for minutes, or %dd for months"
              .formatted(ambiguous.group(1), age.multipliedBy(30).toMinutes()));
    }
    return age;
  }

  private static Duration unit(String name) {
    if (name.equals("M")) {
      throw new AmbiguousTextException(
          "M may mean minutes or months; write m for minutes, or give months as a number"
              + " of days");
    }
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "ms", "msec", "millisecond", "milliseconds" -> Duration.ofMillis(1);
      case "s", "sec", "secs", "second", "seconds" -> Duration.ofSeconds(1);
      case "m", "min", "mins", "minute", "minutes" -> Duration.ofMinutes(1);
      case "h", "hr", "hrs", "hour", "hours" -> Duration.ofHours(1);
      case "d", "day", "days" -> Duration.ofDays(1);
      case "w", "week", "weeks" -> Duration.ofDays(7);
      case "mo", "month", "months", "y", "year", "years" ->
          throw new AmbiguousTextException("months and years have no fixed length; write days");
      default -> throw new IllegalArgumentException();
    };
  }

  /** Writes a duration exactly, such as {@code 168h} or {@code 1m30s}. */
  public static String format(Duration duration) {
    return duration.isZero()
        ? "0s"
        : part(duration.toHours(), "h")
            + part(duration.toMinutesPart(), "m")
            + part(duration.toSecondsPart(), "s")
            + part(duration.toMillisPart(), "ms");
  }

  /** Writes the two largest units of a duration, such as {@code 23h59m} or {@code 6d23h}. */
  public static String rounded(Duration duration) {
    if (duration.toDays() > 0) {
      return duration.toDays() + "d" + part(duration.toHoursPart(), "h");
    }
    return format(
        duration.truncatedTo(duration.toHours() > 0 ? ChronoUnit.MINUTES : ChronoUnit.SECONDS));
  }

  private static String part(long amount, String unit) {
    return amount > 0 ? amount + unit : "";
  }
}
