package dev.assetmanagerd.model;

import com.google.common.base.Ascii;
import com.google.common.collect.ImmutableList;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.Standing;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Reads the {@link Standing} of assets. The registry and the agents share these rules, so that a VM
 * gets the same asset during an outage.
 */
public final class Standings {
  /** The label with the name of a container image. */
  public static final String IMAGE_LABEL = "docker_image";

  /** A rank begins as a time in seconds, and this leaves room for the uploads of one second. */
  public static final long RANKS_PER_SECOND = 1_000_000;

  /** Later times count as this one, so that no rank overflows. */
  public static final long LAST_SECOND = 1L << 41;

  /** Moves the rank of one of builderd's kernels below those of all other kernels. */
  public static final long BUILDERD_OFFSET = -(1L << 62);

  /** The first of the labels that name a kernel's architecture is ours, the second builderd's. */
  private static final ImmutableList<String> ARCH_LABELS = ImmutableList.of("arch", "architecture");

  private Standings() {}

  /** Whether assets of this type have a standing. */
  public static boolean isRanked(AssetType type) {
    return type == AssetType.ASSET_TYPE_KERNEL || type == AssetType.ASSET_TYPE_ROOTFS;
  }

  /** Returns the standing of an asset of which only the time of its creation is known. */
  public static Standing initial(AssetOrBuilder asset) {
    return Standing.newBuilder()
        .setRank(rankAt(asset.getCreatedAt()) + (isKernelOfBuilderd(asset) ? BUILDERD_OFFSET : 0))
        .build();
  }

  public static long rankAt(long unixSeconds) {
    return Math.min(unixSeconds, LAST_SECOND) * RANKS_PER_SECOND;
  }

  /** builderd names itself in each upload, and nobody has asked it for a kernel. */
  public static boolean isKernelOfBuilderd(AssetOrBuilder asset) {
    return asset.getType() == AssetType.ASSET_TYPE_KERNEL
        && asset.getCreatedBy().equals("builderd");
  }

  /** Whether a builder has made the image. Pulls have a build id too, but not as a label. */
  public static boolean isBuilt(AssetOrBuilder asset) {
    return asset.containsLabels("build_id") || asset.getCreatedBy().equals("builderd");
  }

  public static boolean isHeld(Standing standing) {
    return standing.getHold() != Standing.Hold.HOLD_UNSPECIFIED;
  }

  /** Returns the key that queries sort by. They return the greatest first. */
  public static AssetCursor place(AssetOrBuilder asset, Standing standing) {
    return new AssetCursor(standing.getRank(), asset.getId());
  }

  /**
   * Whether a query returns an asset that no channel has chosen.
   *
   * @param hostArch empty for any host
   */
  public static boolean answers(AssetQuery query, String hostArch, Asset asset, Standing standing) {
    return query.finds(asset)
        && !(standing.getOutdated() && isForNameAlone(query))
        && !isHeld(standing)
        && fits(asset, standing, hostArch);
  }

  public static boolean isForNameAlone(AssetQuery query) {
    return query.labels().size() == 1 && query.labels().containsKey(IMAGE_LABEL);
  }

  /**
   * Returns the name under which metald finds an asset; empty if there is none. It finds that of a
   * scope only if the name is the whole scope.
   */
  public static String imageName(AssetOrBuilder asset) {
    return asset.getType() == AssetType.ASSET_TYPE_ROOTFS
            && AccessScope.isNamedBy(Map.of(IMAGE_LABEL, ""), asset.getLabelsMap())
        ? asset.getLabelsOrDefault(IMAGE_LABEL, "")
        : "";
  }

  /**
   * Whether a host can boot an asset. A kernel of an unknown architecture may fit any.
   *
   * @param hostArch empty for any host
   */
  public static boolean fits(AssetOrBuilder asset, Standing standing, String hostArch) {
    String arch = arch(asset, standing);
    return arch.isEmpty() || hostArch.isEmpty() || arch.equals(hostArch);
  }

  /** Returns a kernel's architecture, by its bytes or else by its labels; empty if unknown. */
  public static String arch(AssetOrBuilder asset, Standing standing) {
    if (asset.getType() != AssetType.ASSET_TYPE_KERNEL) {
      return "";
    }
    return Stream.concat(
            Stream.of(standing.getArch()),
            ARCH_LABELS.stream().map(key -> archName(asset.getLabelsOrDefault(key, ""))))
        .filter(arch -> !arch.isEmpty())
        .findFirst()
        .orElse("");
  }

  /** Returns the one name for all spellings of an architecture; empty for an unknown one. */
  public static String archName(String spelling) {
    String lower = Ascii.toLowerCase(spelling);
    return switch (lower) {
      case "amd64", "x86_64", "x86-64", "x64", "x86", "i386" -> "amd64";
      case "arm64", "aarch64" -> "arm64";
      case "loong64", "loongarch64" -> "loong64";
      case "arm", "ppc64", "ppc64le", "riscv64", "s390x" -> lower;
      default -> "";
    };
  }

  /** Gives a query for kernels the architecture of this machine, unless it has chosen one. */
  public static QueryAssetsRequest forThisHost(QueryAssetsRequest request) {
    return request.getType() == AssetType.ASSET_TYPE_KERNEL
            && request.getArch().isEmpty()
            && request.getChannel().isEmpty()
            && ARCH_LABELS.stream().noneMatch(request::containsLabelSelector)
        ? request.toBuilder().setArch(archName(System.getProperty("os.arch"))).build()
        : request;
  }
}
