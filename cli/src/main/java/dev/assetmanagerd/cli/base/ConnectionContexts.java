package dev.assetmanagerd.cli.base;

import com.google.common.base.Ascii;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.ImmutableMap;
import com.google.common.collect.Lists;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.DumperOptions;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import picocli.CommandLine.Option;

/** The file in which a user keeps how to connect to each cluster. */
public final class ConnectionContexts {
  public static final String ENDPOINT = "endpoint";
  public static final String SERVER_IDS = "spiffe-server-ids";

  /** What a context can set. Each is the name of an option, and all but the first two are files. */
  public static final ImmutableList<String> KEYS =
      ImmutableList.of(
          ENDPOINT, SERVER_IDS, "tls-ca", "tls-cert", "tls-key", "spiffe-socket", "token-file");

  private static final String CURRENT = "current-context";
  private static final String CONTEXTS = "contexts";
  private static final int BYTES_MAX = 1 << 20;

  /** The no-break space, which comes with text from web pages. */
  private static final char PASTED_SPACE = 0xa0;

  /** The option that names the file. */
  public static final class Location {
    @Option(
        names = "--contexts-file",
        paramLabel = "FILE",
        defaultValue = "${env:ASSETMANAGERD_CONTEXTS_FILE:-}",
        description =
            "The file with the contexts. Default: ASSETMANAGERD_CONTEXTS_FILE, else%n~/.config/assetmanagerd/contexts.yaml.")
    private String file = "";

    /**
     * Reads the file. A missing one has no contexts.
     *
     * @throws IllegalArgumentException with the file, the line and the rule, if it is wrong
     */
    public ConnectionContexts read() {
      return new ConnectionContexts(path());
    }

    /** Changes the file, and returns what it then holds. Its comments are lost. */
    public ConnectionContexts update(Consumer<ConnectionContexts> change) throws IOException {
      Files.createDirectories(path().toAbsolutePath().resolveSibling("."));
      OutputFile.of(path().toAbsolutePath())
          .update(() -> {
            ConnectionContexts contexts = read();
            change.accept(contexts);
            return contexts.toYaml();
          });
      return read();
    }

    private Path path() {
      String base = UserEnvironment.get("XDG_CONFIG_HOME");
      Path usual = Path.of(base.isEmpty() ? UserEnvironment.withHome("~/.config") : base);
      return file.isEmpty() ? usual.resolve("assetmanagerd/contexts.yaml") : Path.of(file);
    }
  }

  private final Path file;
  private final Map<String, Map<String, String>> byName = new TreeMap<>();
  private String current = "";

  private ConnectionContexts(Path file) {
    this.file = file.toAbsolutePath();
    if (Files.exists(file)) {
      fields(document(), List.of(CURRENT, CONTEXTS)).forEach(this::take);
    }
  }

  /** Reads nodes, not values, so that "no" and "1.10" stay text and errors have a line. */
  private @Nullable Node document() {
    try (InputStream in = Files.newInputStream(file)) {
      byte[] bytes = in.readNBytes(BYTES_MAX + 1);
      if (bytes.length > BYTES_MAX) {
        throw new IllegalArgumentException(file + " is larger than 1 MiB");
      }
      return new org.yaml.snakeyaml.Yaml()
          .compose(new StringReader(FileText.decode(bytes).replace(PASTED_SPACE, ' ')));
    } catch (IOException e) {
      throw new IllegalArgumentException(FileText.describe(e), e);
    } catch (MarkedYAMLException e) {
      throw refused(e.getProblemMark(), "this is not YAML: " + e.getProblem());
    } catch (YAMLException e) {
      throw new IllegalArgumentException(file + " is not YAML: " + e.getMessage(), e);
    }
  }

  private void take(String key, Node value) {
    if (key.equals(CURRENT)) {
      current = text(key, value);
      return;
    }
    fields(value, List.of())
        .forEach((name, context) -> {
          Map<String, String> settings = new LinkedHashMap<>();
          fields(context, KEYS).forEach((option, node) -> settings.put(option, text(option, node)));
          settings.values().removeIf(String::isEmpty);
          try {
            put(name, settings);
          } catch (IllegalArgumentException e) {
            throw refused(context.getStartMark(), String.valueOf(e.getMessage()));
          }
        });
  }

  /**
   * @param allowed empty if any key is
   */
  private Map<String, Node> fields(@Nullable Node node, List<String> allowed) {
    Map<String, Node> fields = new LinkedHashMap<>();
    if (node == null || node.getTag().equals(Tag.NULL)) {
      return fields;
    }
    if (!(node instanceof MappingNode mapping)) {
      throw refused(node.getStartMark(), "expected lines of the form \"KEY: VALUE\"");
    }
    for (NodeTuple field : mapping.getValue()) {
      String typed = text("a key", field.getKeyNode());
      String key = allowed.isEmpty() ? typed : Ascii.toLowerCase(typed).replace('_', '-');
      Mark place = field.getKeyNode().getStartMark();
      if (!allowed.isEmpty() && !allowed.contains(key)) {
        throw refused(place, "\"" + typed + "\" is not one of " + String.join(", ", allowed));
      }
      if (fields.put(key, field.getValueNode()) != null) {
        throw refused(place, "\"" + typed + "\" is there twice");
      }
    }
    return fields;
  }

  private String text(String key, Node node) {
    if (node instanceof SequenceNode list && key.equals(ENDPOINT)) {
      return String.join(
          ",", Lists.transform(list.getValue(), each -> text("each endpoint", each)));
    }
    if (!(node instanceof ScalarNode scalar)) {
      throw refused(node.getStartMark(), key + " must be one value");
    }
    return node.getTag().equals(Tag.NULL) ? "" : scalar.getValue().strip();
  }

  private IllegalArgumentException refused(Mark place, String rule) {
    return new IllegalArgumentException(
        "%s, line %d: %s".formatted(file, place.getLine() + 1, rule));
  }

  public Path file() {
    return file;
  }

  public Set<String> names() {
    return byName.keySet();
  }

  /** Empty if there is none. */
  public String current() {
    return current;
  }

  /** The settings of a context, as they are in the file. */
  public Map<String, String> get(String name) {
    Map<String, String> settings = byName.get(name);
    if (settings == null) {
      throw new IllegalArgumentException(
          "%s has no context \"%s\"%s"
              .formatted(
                  file, name, byName.isEmpty() ? "" : ", only " + String.join(", ", names())));
    }
    return settings;
  }

  /** A file that a context names. A relative path starts at the directory of the contexts. */
  Path resolve(String path) {
    return file.resolveSibling(UserEnvironment.withHome(path));
  }

  public void put(String name, Map<String, String> settings) {
    if (!name.matches("[\\p{L}\\p{N}][\\p{L}\\p{N}._@-]*")) {
      throw new IllegalArgumentException(
          "the name \""
              + name
              + "\" must have only letters, digits and \"._@-\", and begin with a letter or digit");
    }
    String endpoints = settings.getOrDefault(ENDPOINT, "");
    if (endpoints.replace(',', ' ').isBlank()) {
      throw new IllegalArgumentException("the context " + name + " needs an endpoint");
    }
    var _ = Endpoint.parseListOrDefault(endpoints);
    byName.put(name, settings);
  }

  /** Makes a context the current one; none if the name is empty. */
  public void use(String name) {
    if (!name.isEmpty()) {
      var _ = get(name);
    }
    current = name;
  }

  public void remove(String name) {
    var _ = get(name);
    byName.remove(name);
    current = current.equals(name) ? "" : current;
  }

  private String toYaml() {
    DumperOptions layout = new DumperOptions();
    layout.setDefaultFlowStyle(DumperOptions.FlowStyle.BLOCK);
    layout.setSplitLines(false);
    return new org.yaml.snakeyaml.Yaml(layout)
        .dump(ImmutableMap.of(CURRENT, current, CONTEXTS, byName));
  }
}
