package dev.assetmanagerd.cli.base;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.text.AmbiguousTextException;
import dev.assetmanagerd.text.DurationText;
import dev.assetmanagerd.text.SizeText;
import dev.assetmanagerd.watch.v1.Change;
import io.grpc.Status;
import java.nio.file.Path;
import java.time.Clock;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Converts the values of options from the way people write them. */
public final class OptionConverters {
  private OptionConverters() {}

  public static final class Durations implements ITypeConverter<Duration> {
    @Override
    public Duration convert(String text) {
      return readDuration(text, DurationText::parse);
    }
  }

  /** How long data is kept. */
  public static final class Ages implements ITypeConverter<Duration> {
    @Override
    public Duration convert(String text) {
      return readDuration(text, DurationText::parseAge);
    }
  }

  private static Duration readDuration(String text, Function<String, Duration> parser) {
    try {
      return parser.apply(text);
    } catch (IllegalArgumentException e) {
      throw refused(
          text,
          "is not a duration such as 500ms, 30s, 1h30m or 7d" + AmbiguousTextException.advice(e));
    }
  }

  /** A time, {@code 2026-03-01T12:00:00Z}, or how long ago, {@code 24h}. */
  public static final class Moments implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
      try {
        return text.indexOf('T') > 0
            ? Instant.parse(text)
            : Clock.systemUTC().instant().minus(new Durations().convert(text));
      } catch (DateTimeException | TypeConversionException e) {
        throw refused(
            text, "is neither a time such as 2026-03-01T12:00:00Z nor a duration such as 24h");
      }
    }
  }

  public static final class Sizes implements ITypeConverter<Long> {
    @Override
    public Long convert(String text) {
      try {
        return SizeText.parse(text);
      } catch (IllegalArgumentException e) {
        throw refused(
            text, "is not a size such as 4096, 500MiB or 10 GB" + AmbiguousTextException.advice(e));
      }
    }
  }

  /** A whole percentage from 1 to 100, with or without its sign. */
  public static final class Percents implements ITypeConverter<Integer> {
    private static final Pattern PERCENT = Pattern.compile("(100|[1-9][0-9]?) ?%?");

    @Override
    public Integer convert(String text) {
      Matcher percent = PERCENT.matcher(text.strip());
      if (!percent.matches()) {
        throw refused(text, "is not a whole percentage from 1 to 100, such as 90%");
      }
      if (percent.group().equals("1")) {
        throw refused(text, "is ambiguous: write 1% or 100%");
      }
      return Integer.valueOf(percent.group(1));
    }
  }

  public record Label(String key, String value) {
    public static Map<String, String> map(List<Label> labels) {
      Map<String, String> map = new LinkedHashMap<>();
      for (Label label : labels) {
        if (map.put(label.key(), label.value()) != null) {
          throw new CallFailedException(
              Status.Code.INVALID_ARGUMENT,
              "the label \"%s\" is given twice".formatted(TextTable.shown(label.key())));
        }
      }
      return map;
    }
  }

  /** {@code key=value}. Double quotes protect a value with a comma, or with space at its ends. */
  public static final class Labels implements ITypeConverter<Label> {
    private static final Pattern QUOTED = Pattern.compile("\"([^\"]*,[^\"]*| [^\"]*|[^\"]* )\"");
    private static final Pattern NEXT = Pattern.compile("\\s*,\\s*(?=[^,=]+=)");

    @Override
    public Label convert(String text) {
      int equals = text.indexOf('=');
      if (equals < 0) {
        throw refused(text, "is not KEY=VALUE");
      }
      String key = text.substring(0, equals).strip();
      String value = text.substring(equals + 1).strip();
      Matcher quoted = QUOTED.matcher(value);
      if (quoted.matches()) {
        return new Label(key, quoted.group(1));
      }
      if (NEXT.matcher(value).find()) {
        throw refused(
            text,
            "is ambiguous: write --label %s=%s for several labels, or --label '%s=\"%s\"' for one"
                .formatted(key, NEXT.matcher(value).replaceAll(" --label "), key, value));
      }
      if (value.matches(".*\\s[^\\s=]+=.*")) { // accepted, because older commands accept it
        System.err.println(
            "warning: \""
                + TextTable.shown(text)
                + "\" is one label; give each label on its own for several");
      }
      return new Label(key, value);
    }
  }

  /** The address of one node. */
  public static final class Addresses implements ITypeConverter<String> {
    @Override
    public String convert(String text) {
      try {
        return Endpoint.parse(text).toString();
      } catch (IllegalArgumentException e) {
        throw new TypeConversionException(e.getMessage());
      }
    }
  }

  private static TypeConversionException refused(String text, String rule) {
    return new TypeConversionException("\"" + text + "\" " + rule);
  }

  public static final class Types extends Names<AssetType> {
    Types() {
      super(AssetType.class, "ASSET_TYPE_");
    }
  }

  public static final class Statuses extends Names<AssetStatus> {
    Statuses() {
      super(AssetStatus.class, "ASSET_STATUS_");
    }
  }

  /** The status for people. What the API calls "deleting" is gone for every caller. */
  public static String statusOf(Asset asset) {
    return asset.getStatus() == AssetStatus.ASSET_STATUS_DELETING
        ? "deleted"
        : nameOf(asset.getStatus(), "ASSET_STATUS_");
  }

  public static final class Backends extends Names<StorageBackend> {
    Backends() {
      super(StorageBackend.class, "STORAGE_BACKEND_");
    }
  }

  /**
   * An enum of the API, as {@code disk-image} or ASSET_TYPE_DISK_IMAGE. Lists the short names for
   * completion.
   */
  public abstract static class Names<E extends Enum<E>>
      implements ITypeConverter<E>, Iterable<String> {
    private final String prefix;
    private final Map<String, E> byName = new LinkedHashMap<>();

    Names(Class<E> type, String prefix) {
      this.prefix = prefix;
      for (E value : EnumSet.allOf(type)) {
        if (!value.name().equals("UNRECOGNIZED") && !value.name().endsWith("_UNSPECIFIED")) {
          byName.put(nameOf(value, prefix), value);
        }
      }
    }

    @Override
    public Iterator<String> iterator() {
      return byName.keySet().iterator();
    }

    @Override
    public E convert(String text) {
      E value = byName.get(shortened(text.strip().toUpperCase(Locale.ROOT), prefix));
      if (value == null) {
        throw refused(text, "is not one of " + String.join(", ", byName.keySet()));
      }
      return value;
    }
  }

  /** Shortens an enum constant of the API to the name that people use. */
  public static String nameOf(Enum<?> value, String prefix) {
    return shortened(value.name(), prefix);
  }

  private static String shortened(String name, String prefix) {
    return (name.startsWith(prefix) ? name.substring(prefix.length()) : name)
        .toLowerCase(Locale.ROOT)
        .replace('_', '-');
  }

  public static final class Sorts extends Names<FindAssetsRequest.Sort> {
    Sorts() {
      super(FindAssetsRequest.Sort.class, "SORT_");
    }
  }

  public static final class Kinds extends Names<Change.Kind> {
    Kinds() {
      super(Change.Kind.class, "KIND_");
    }
  }

  /** Refuses "-", which its user means as a stream. All paths have this converter by default. */
  public static final class FileNames implements ITypeConverter<Path> {
    @Override
    public Path convert(String text) {
      if (text.equals("-")) {
        throw new TypeConversionException(
            "standard input or output cannot be used here; for a file named -, write ./-");
      }
      return Path.of(text);
    }
  }

  /** For a command that takes "-" for standard input or output. */
  public static final class FileNamesOrStream implements ITypeConverter<Path> {
    @Override
    public Path convert(String text) {
      return Path.of(text);
    }
  }
}
