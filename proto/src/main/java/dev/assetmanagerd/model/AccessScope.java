package dev.assetmanagerd.model;

import com.google.common.base.Splitter;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.Maps;
import com.google.common.escape.Escaper;
import com.google.common.net.PercentEscaper;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.scope.v1.Scope;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * What a token or a policy entry is limited to. Saves of VMs are outside every scope, but only the
 * registry can tell them from other sets. Immutable.
 */
public record AccessScope(Scope message) {
  /** Leaves nothing that separates entries, their parts or comments. */
  private static final Escaper ESCAPER = new PercentEscaper("-_./:@", false);

  /**
   * On an asset that a caller with a scope has created: the scope's keys, separated by commas. That
   * caller has chosen all other labels freely, so they count only together with these keys. It is
   * empty for a scope without labels, and is then itself the only label that identifies the scope.
   */
  public static final String MARK = "assetmanagerd.scope";

  /**
   * Both builders give an automatically built image these labels. It may come from a private
   * container registry, and metald's query gives it no label of a team, so it is never shared.
   */
  public static final ImmutableList<String> KEYS_OF_BUILDS =
      ImmutableList.of("build_id", "docker_image");

  /** A built image gets these labels from the caller that has started its build. */
  private static final ImmutableList<String> KEYS_OF_TENANTS =
      ImmutableList.of("tenant_id", "customer_id");

  public Map<String, String> labels() {
    return message.getLabelsMap();
  }

  /** The label {@link #MARK}. */
  public Map<String, String> mark() {
    return Map.of(MARK, String.join(",", new TreeSet<>(labels().keySet())));
  }

  /** The labels that tell this scope's assets, uploads and pulls from those of others. */
  public Map<String, String> identity() {
    return labels().isEmpty() ? mark() : labels();
  }

  public boolean isOwn(Map<String, String> labels) {
    return labels.entrySet().containsAll(identity().entrySet());
  }

  public boolean isMarked(Map<String, String> labels) {
    return labels.entrySet().containsAll(mark().entrySet());
  }

  /** The keys of the {@link #identity} that a value of {@link #MARK} stands for. */
  public static List<String> markedKeys(String mark) {
    return mark.isEmpty() ? List.of(MARK) : Splitter.on(',').omitEmptyStrings().splitToList(mark);
  }

  /** The {@link #identity} of the scope that has created an asset; empty if none has. */
  public static Map<String, String> creatorOf(Map<String, String> labels) {
    String mark = labels.get(MARK);
    return mark == null ? Map.of() : Maps.filterKeys(labels, markedKeys(mark)::contains);
  }

  /** Whether a selector names the scope of an asset with these labels, or the asset has none. */
  public static boolean isNamedBy(Map<String, String> selector, Map<String, String> labels) {
    String mark = labels.get(MARK);
    return mark == null || selector.keySet().containsAll(markedKeys(mark));
  }

  public boolean isIn(Map<String, String> labels) {
    return labels.entrySet().containsAll(labels().entrySet());
  }

  /** Whether these are the labels of the scope's own asset, or of a shared one. */
  public boolean reads(Map<String, String> labels) {
    return isIn(labels)
        || (Collections.disjoint(labels.keySet(), labels().keySet())
            && !labels.keySet().containsAll(KEYS_OF_BUILDS));
  }

  public boolean allows(AssetType type) {
    return type != AssetType.ASSET_TYPE_SNAPSHOT_FILE
        && (message.getTypesCount() == 0
            || message
                .getTypesList()
                .contains(type == AssetType.ASSET_TYPE_SET_FILE ? AssetType.ASSET_TYPE_SET : type));
  }

  /** Whether the caller could have created the asset. It may then sign it. */
  public boolean covers(AssetOrBuilder asset) {
    return isOwn(asset.getLabelsMap()) && allows(asset.getType());
  }

  /**
   * Whether the asset is a built image that has this scope's labels only because its tenant has
   * asked for it first. The VMs of all tenants boot it.
   */
  public boolean isOnlyFirstUserOf(AssetOrBuilder asset) {
    return KEYS_OF_TENANTS.containsAll(labels().keySet())
        && asset.getLabelsMap().keySet().containsAll(KEYS_OF_BUILDS)
        && !asset.containsLabels(MARK);
  }

  /** Whether the caller may relabel and delete the asset. A scope without labels owns nothing. */
  public boolean owns(AssetOrBuilder asset) {
    return !labels().isEmpty() && covers(asset);
  }

  public boolean moves(String channel) {
    return message.getChannelsList().stream()
        .anyMatch(pattern ->
            pattern.endsWith("*")
                ? channel.startsWith(pattern.substring(0, pattern.length() - 1))
                : channel.equals(pattern));
  }

  /** Describes the first label that gives one of the scope's keys another value. */
  public Optional<String> conflict(Map<String, String> labels) {
    return new TreeMap<>(labels)
        .entrySet().stream()
            .filter(label ->
                !labels().getOrDefault(label.getKey(), label.getValue()).equals(label.getValue()))
            .map(label -> "the label " + label.getKey() + "=" + label.getValue())
            .findFirst();
  }

  /** The text of every refusal. */
  public String excludes(String what) {
    return what + " is outside the caller's scope " + this;
  }

  public static String nameOf(AssetType type) {
    return type.name().replace("ASSET_TYPE_", "").toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** The form in token files and policies, such as {@code [label:team=web;channel:web/*]}. */
  @Override
  public String toString() {
    List<String> parts = new ArrayList<>();
    new TreeMap<>(labels())
        .forEach((key, value) ->
            parts.add("label:" + ESCAPER.escape(key) + "=" + ESCAPER.escape(value)));
    message.getChannelsList().forEach(pattern -> parts.add("channel:" + pattern));
    message.getTypesList().forEach(type -> parts.add("type:" + nameOf(type)));
    return "[" + String.join(";", parts) + "]";
  }
}
