package dev.assetmanagerd.manifest;

import com.google.common.base.Ascii;
import com.google.common.base.Suppliers;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.Variant;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** What a host and its caller offer, by the keys that variants require. */
public record HostProperties(Map<String, String> values) {
  public static final String MONITOR = "monitor";

  /** The requirements that come with memory. */
  public static final Set<String> OF_MEMORY = Set.of("cpu_vendor", "cpu_model", MONITOR);

  public static final String ARCH = "arch";
  public static final String LABEL = "label.";
  private static final Pattern KEY =
      Pattern.compile("arch|cpu_vendor|cpu_model|monitor|label\\..+");
  private static final Supplier<Map<String, String>> MACHINE =
      Suppliers.memoize(HostProperties::readMachine);

  public static HostProperties ofThisHost(Map<String, String> labels) {
    Map<String, String> values = new TreeMap<>(machine());
    labels.forEach((key, value) -> values.put(LABEL + key, value));
    return new HostProperties(values);
  }

  /** The architecture and the CPU of this host. */
  public static Map<String, String> machine() {
    return MACHINE.get();
  }

  /** The first two numbers of this host's Linux. */
  public static String kernel() {
    return System.getProperty("os.version").replaceFirst("^(\\d+\\.\\d+).*", "$1");
  }

  private static Map<String, String> readMachine() {
    String arch = System.getProperty("os.arch");
    try (Stream<String> lines = Files.lines(Path.of("/proc/cpuinfo"))) {
      return machine(arch, lines);
    } catch (IOException | UncheckedIOException e) {
      return machine(arch, Stream.empty());
    }
  }

  /** The model is given in numbers, because clouds use one name for many models. */
  static Map<String, String> machine(String arch, Stream<String> cpuinfo) {
    Map<String, String> cpu = new HashMap<>();
    cpuinfo
        .takeWhile(line -> !line.isBlank())
        .map(line -> line.split(":", 2))
        .filter(parts -> parts.length == 2)
        .forEach(parts -> cpu.put(parts[0].strip(), parts[1].strip()));
    return Map.of(
        ARCH,
        usualName(arch),
        "cpu_vendor",
        cpu.getOrDefault("vendor_id", cpu.getOrDefault("CPU implementer", "unknown")),
        "cpu_model",
        cpu.containsKey("cpu family")
            ? cpu.get("cpu family") + "-" + cpu.get("model")
            : cpu.getOrDefault("CPU part", "unknown"));
  }

  private static String usualName(String arch) {
    return switch (Ascii.toLowerCase(arch)) {
      case "x86_64", "x86-64" -> "amd64";
      case "aarch64" -> "arm64";
      default -> Ascii.toLowerCase(arch);
    };
  }

  public static void checkRequirement(String key, String value) {
    if (!KEY.matcher(FieldChecks.text("requires", key, FieldChecks.MAX_NAME_CHARS)).matches()) {
      throw ApiErrors.invalid(
          "requires", key, "must be arch, cpu_vendor, cpu_model, monitor or label.KEY");
    }
    FieldChecks.requiredText("requires." + key, value, FieldChecks.MAX_NAME_CHARS);
  }

  /** Adds what a caller says. Without that, variants for all monitors fit. */
  public HostProperties withVmm(String monitor) {
    Map<String, String> more = new HashMap<>(values);
    more.put(MONITOR, FieldChecks.text(MONITOR, monitor, FieldChecks.MAX_NAME_CHARS));
    return new HostProperties(more);
  }

  /** Returns the variants that a VM could get, or throws an error that names the differences. */
  public List<Variant> fitting(String setId, Manifest manifest) {
    Map<String, Variant> byMonitor = new LinkedHashMap<>();
    List<String> reasons = new ArrayList<>();
    Set<String> unmet = new TreeSet<>();
    for (Variant variant : manifest.getVariantsList()) {
      Map<String, String> differences = differences(variant);
      unmet.addAll(differences.keySet());
      reasons.add(
          "variant "
              + (reasons.size() + 1)
              + " needs "
              + String.join(" and ", differences.values()));
      if (differences.isEmpty() && !byMonitor.containsKey("")) {
        byMonitor.putIfAbsent(variant.getRequiresOrDefault(MONITOR, ""), variant);
      }
    }
    if (byMonitor.isEmpty()) {
      throw ErrorReason.HOST_UNFIT.error(
          "set "
              + ApiErrors.quoted(setId)
              + " does not fit this host: "
              + String.join("; ", reasons),
          Map.of("unmet", String.join(",", unmet)));
    }
    return List.copyOf(byMonitor.values());
  }

  /** Describes the requirements that are not met, by their keys. */
  public Map<String, String> differences(Variant variant) {
    Map<String, String> differences = new TreeMap<>();
    variant
        .getRequiresMap()
        .forEach((key, wanted) -> {
          String own = values.getOrDefault(key, key.equals(MONITOR) ? wanted : "");
          if (!own.equals(key.equals(ARCH) ? usualName(wanted) : wanted)) {
            differences.put(
                key,
                "%s %s (%s %s)"
                    .formatted(
                        key,
                        ApiErrors.quoted(wanted),
                        key.equals(MONITOR) ? "the call names" : "this host has",
                        own.isEmpty() ? "none" : ApiErrors.quoted(own)));
          }
        });
    return differences;
  }
}
