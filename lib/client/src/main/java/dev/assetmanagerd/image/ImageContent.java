package dev.assetmanagerd.image;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.packing.Decompression;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * What a file is, by its first bytes.
 *
 * @param architecture of a kernel; otherwise empty
 * @param claimedBytes the size that a file system or the partitions of a disk need; 0 if it is
 *     unknown
 */
public record ImageContent(Format format, String architecture, long claimedBytes) {
  /** The superblock of btrfs comes last. */
  public static final int HEAD_BYTES = 68 << 10;

  private static final Pattern HTML =
      Pattern.compile(
          "(?is)(\u00ef\u00bb\u00bf)?\\s*(<!--.*?-->\\s*)?<(!doctype\\s+html|html|head|body)[\\s>]");
  private static final Pattern TEXT = Pattern.compile("[^\\x00-\\x08\\x0e-\\x1f]*");

  /** It has no magic number: these are its usual settings, then an unknown or plausible size. */
  private static final Pattern LZMA = Pattern.compile("(?s)]\0\0(?!\0\0)..(\\xff{8}|.{5}\0{3})\0");

  private static final int EXT_SUPERBLOCK = 1024;
  private static final int EXT_64BIT = 0x80;

  private enum Kind {
    KERNEL,
    FILE_SYSTEM,
    DISK,
    /** A disk in a format that Firecracker does not read. */
    VIRTUAL_DISK,
    COMPRESSED,
    OTHER
  }

  public enum Format {
    ELF("an ELF kernel", Kind.KERNEL),
    /** Linux for arm64, which boots only as an Image. */
    ELF_UNBOOTABLE("an ELF kernel", Kind.OTHER),
    ELF_PROGRAM("an ELF program or library", Kind.OTHER),
    BZIMAGE("a bzImage kernel", Kind.KERNEL),
    ARM64("a kernel Image", Kind.KERNEL),
    RISCV("a kernel Image for RISC-V", Kind.KERNEL),
    ZIMAGE("a zImage kernel for 32-bit Arm", Kind.KERNEL),
    ZBOOT("a compressed kernel for EFI", Kind.OTHER),
    EXT4("an ext4 file system", Kind.FILE_SYSTEM),
    SQUASHFS("a squashfs file system", Kind.FILE_SYSTEM),
    EROFS("an erofs file system", Kind.FILE_SYSTEM),
    XFS("an XFS file system", Kind.FILE_SYSTEM),
    BTRFS("a btrfs file system", Kind.FILE_SYSTEM),
    F2FS("an F2FS file system", Kind.FILE_SYSTEM),
    ISO9660("an ISO 9660 file system", Kind.FILE_SYSTEM),
    PARTITIONED("a partitioned disk", Kind.DISK),
    LUKS("an encrypted disk", Kind.DISK),
    CPIO("a cpio archive", Kind.OTHER),
    CPIO_OLD("a cpio archive in the format odc", Kind.OTHER),
    TAR("a tar archive", Kind.OTHER),
    ZIP("a zip archive", Kind.OTHER),
    QCOW2("a qcow2 image", Kind.VIRTUAL_DISK),
    QED("a QED image", Kind.VIRTUAL_DISK),
    VMDK("a VMDK image", Kind.VIRTUAL_DISK),
    VHD("a VHD image", Kind.VIRTUAL_DISK),
    VHDX("a VHDX image", Kind.VIRTUAL_DISK),
    VDI("a VDI image", Kind.VIRTUAL_DISK),
    PARALLELS("a Parallels image", Kind.VIRTUAL_DISK),
    GZIP("compressed with gzip", Kind.COMPRESSED),
    XZ("compressed with xz", Kind.COMPRESSED),
    ZSTD("compressed with zstd", Kind.COMPRESSED),
    BZIP2("compressed with bzip2", Kind.COMPRESSED),
    LZ4("compressed with lz4", Kind.COMPRESSED),
    LZ4_FRAME("compressed with lz4 in its frame format", Kind.COMPRESSED),
    LZMA("compressed with lzma", Kind.COMPRESSED),
    LZO("compressed with lzop", Kind.COMPRESSED),
    HTML("an HTML page", Kind.OTHER),
    TEXT("text", Kind.OTHER),
    EMPTY("empty", Kind.OTHER),
    UNKNOWN("of an unknown format", Kind.OTHER);

    private final String words;
    private final Kind kind;

    Format(String words, Kind kind) {
      this.words = words;
      this.kind = kind;
    }

    /** Its name in the API, which the variants of a format share. */
    public String id() {
      return name().toLowerCase(Locale.ROOT).replaceFirst("_.*", "");
    }
  }

  /**
   * Recognises a file.
   *
   * @param start the first {@link #HEAD_BYTES} of the file, or all of a shorter one
   */
  public static ImageContent of(byte[] start) {
    ByteBuffer head = ByteBuffer.wrap(start).order(ByteOrder.LITTLE_ENDIAN);
    String text = new String(start, StandardCharsets.ISO_8859_1);
    return ElfFile.of(start)
        .map(elf -> new ImageContent(format(elf), elf.architecture(), 0))
        .or(() ->
            KernelImage.bzImageArch(head).map(arch -> new ImageContent(Format.BZIMAGE, arch, 0)))
        .or(() -> KernelImage.arm64Arch(head).map(arch -> new ImageContent(Format.ARM64, arch, 0)))
        .orElseGet(() -> {
          Format format = format(head, text);
          return new ImageContent(format, "", claimedBytes(format, head));
        });
  }

  public static byte[] head(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return in.readNBytes(HEAD_BYTES);
    }
  }

  /** QEMU boots ELF files for arm64 that start at a physical address, such as unikernels. */
  private static Format format(ElfFile elf) {
    if (elf.program()) {
      return Format.ELF_PROGRAM;
    }
    return elf.architecture().equals("aarch64") && elf.entry() <= 0
        ? Format.ELF_UNBOOTABLE
        : Format.ELF;
  }

  private static Format format(ByteBuffer head, String text) {
    Optional<Decompression> compressed = Decompression.of(head);
    if (compressed.isPresent()) {
      return Format.valueOf(compressed.get().name());
    }
    for (Magic magic : Magic.values()) {
      if (text.startsWith(magic.bytes, magic.offset) && (magic != Magic.EXT || isExt(head))) {
        return magic.format;
      }
    }
    if (LZMA.matcher(text).lookingAt()) {
      return Format.LZMA;
    }
    if (text.isEmpty()) {
      return Format.EMPTY;
    }
    if (HTML.matcher(text).lookingAt()) {
      return Format.HTML;
    }
    return TEXT.matcher(text).matches() ? Format.TEXT : Format.UNKNOWN;
  }

  /** The short ones come last, because other bytes may look like them. */
  private enum Magic {
    QCOW2(Format.QCOW2, 0, "QFI\u00fb"),
    SQUASHFS(Format.SQUASHFS, 0, "hsqs"),
    XFS(Format.XFS, 0, "XFSB"),
    LUKS(Format.LUKS, 0, "LUKS\u00ba\u00be"),
    CPIO_OLD(Format.CPIO_OLD, 0, "070707"),
    CPIO(Format.CPIO, 0, "07070"),
    LZ4(Format.LZ4, 0, "\u0002!L\u0018"),
    LZ4_FRAME(Format.LZ4_FRAME, 0, "\u0004\"M\u0018"),
    TAR(Format.TAR, 257, "ustar"),
    EROFS(Format.EROFS, 1024, "\u00e2\u00e1\u00f5\u00e0"),
    F2FS(Format.F2FS, 1024, "\u0010 \u00f5\u00f2"),
    BTRFS(Format.BTRFS, 65600, "_BHRfS_M"),
    ISO9660(Format.ISO9660, 32769, "CD001"),
    QED(Format.QED, 0, "QED\0"),
    VMDK(Format.VMDK, 0, "KDMV"),
    VMDK_DESCRIPTOR(Format.VMDK, 0, "# Disk DescriptorFile"),
    VHD(Format.VHD, 0, "conectix"),
    VHDX(Format.VHDX, 0, "vhdxfile"),
    VDI(Format.VDI, 64, "\u007f\u0010\u00da\u00be"),
    PARALLELS(Format.PARALLELS, 0, "WithoutFreeSpace"),
    PARALLELS_EXTENDED(Format.PARALLELS, 0, "WithouFreSpacExt"),
    LZO(Format.LZO, 0, "\u0089LZO\0"),
    ZIP(Format.ZIP, 0, "PK\3\4"),
    ZBOOT(Format.ZBOOT, 0, "MZ\0\0zimg"),
    RISCV(Format.RISCV, 56, "RSC\5"),
    ZIMAGE(Format.ZIMAGE, 36, "\u0018(o\1"),
    EXT(Format.EXT4, EXT_SUPERBLOCK + 56, "S\u00ef"),
    MBR(Format.PARTITIONED, 510, "U\u00aa");

    final Format format;
    final int offset;
    final String bytes;

    Magic(Format format, int offset, String bytes) {
      this.format = format;
      this.offset = offset;
      this.bytes = bytes;
    }
  }

  private static boolean isExt(ByteBuffer head) {
    return head.limit() >= 2 * EXT_SUPERBLOCK
        && Integer.toUnsignedLong(head.getInt(EXT_SUPERBLOCK + 24)) <= 6;
  }

  private static long claimedBytes(Format format, ByteBuffer head) {
    if (format == Format.PARTITIONED) {
      return PartitionTable.of(head).requiredBytes();
    }
    if (format == Format.EXT4) {
      boolean wide = (head.getInt(EXT_SUPERBLOCK + 96) & EXT_64BIT) != 0;
      long high = wide ? head.getInt(EXT_SUPERBLOCK + 336) & 0x7fff : 0;
      long blocks = high << 32 | Integer.toUnsignedLong(head.getInt(EXT_SUPERBLOCK + 4));
      return blocks << (10 + head.getInt(EXT_SUPERBLOCK + 24));
    }
    if (format == Format.EROFS && head.limit() >= 1064) {
      return Integer.toUnsignedLong(head.getInt(1060)) << (head.get(1036) & 0x1f);
    }
    if (format == Format.XFS && head.limit() >= 16) {
      return Long.reverseBytes(head.getLong(8)) * Integer.reverseBytes(head.getInt(4));
    }
    if (format == Format.BTRFS && head.limit() >= 65753) {
      return head.getLong(65745); // of this device, because there may be several
    }
    if (format == Format.F2FS && head.limit() >= 1068) {
      return head.getLong(1060) << head.getInt(1040);
    }
    if (format == Format.ISO9660 && head.limit() >= 32852) {
      return Integer.toUnsignedLong(head.getInt(32848)) * 2048;
    }
    return format == Format.SQUASHFS && head.limit() >= 48 ? head.getLong(40) : 0;
  }

  /** Completes "The file is". */
  public String description() {
    return architecture.isEmpty() ? format.words : format.words + " for " + architecture;
  }

  /**
   * Returns the type of asset that such a file is meant to be; UNSPECIFIED if that is not certain.
   */
  public AssetType type() {
    return switch (format.kind) {
      case KERNEL -> AssetType.ASSET_TYPE_KERNEL;
      case FILE_SYSTEM -> AssetType.ASSET_TYPE_ROOTFS;
      case DISK -> AssetType.ASSET_TYPE_DISK_IMAGE;
      case VIRTUAL_DISK, COMPRESSED, OTHER ->
          switch (format) {
            case CPIO, CPIO_OLD -> AssetType.ASSET_TYPE_INITRD;
            case ELF_UNBOOTABLE, ELF_PROGRAM -> AssetType.ASSET_TYPE_KERNEL;
            default -> AssetType.ASSET_TYPE_UNSPECIFIED;
          };
    };
  }

  /** Says why no VM can use the file as an asset of a type, and what to do. */
  public Optional<String> problem(AssetType type, long sizeBytes) {
    return truncation(sizeBytes).or(() -> mismatch(type));
  }

  /** Like {@link #problem}, for a file of a set, which has a name but no type. */
  public Optional<String> problemInSet(String name, long sizeBytes) {
    return format == Format.HTML && !name.matches("(?i).*\\.html?")
        ? Optional.of("the file is %s; %s".formatted(description(), remedy()))
        : truncation(sizeBytes);
  }

  /** Says why a VM cannot read all of the image, whatever its type. */
  public Optional<String> truncation(long sizeBytes) {
    if (claimedBytes > sizeBytes) {
      return Optional.of(
          "the file is %s of %d bytes, but has only %d; it is truncated, so copy it again"
              .formatted(description(), claimedBytes, sizeBytes));
    }
    if (lacksPadding(sizeBytes)) {
      return Optional.of(
          "the file is %s that ends within a block of 4096 bytes, so a VM cannot read its end; pad it with: truncate -s %%4096 FILE"
              .formatted(description()));
    }
    return Optional.empty();
  }

  private Optional<String> mismatch(AssetType type) {
    String role = type.name().replace("ASSET_TYPE_", "").toLowerCase(Locale.ROOT).replace('_', '-');
    return fits(type)
        ? Optional.empty()
        : Optional.of(
            "the file is %s, so no VM can use it with the type %s; %s"
                .formatted(description(), role, remedy()));
  }

  /**
   * Whether the {@link #problem} is certain. It is not if the format is unknown, or if a guest or
   * another VMM may read it.
   */
  public boolean isUnusable(AssetType type, long sizeBytes) {
    boolean broken = format == Format.HTML || truncation(sizeBytes).isPresent();
    return switch (type) {
      case ASSET_TYPE_ROOTFS ->
          broken || needsImport() || format.kind == Kind.COMPRESSED || format.kind == Kind.KERNEL;
      case ASSET_TYPE_KERNEL ->
          broken || needsImport() || format.kind == Kind.FILE_SYSTEM || format == Format.CPIO;
      case ASSET_TYPE_INITRD, ASSET_TYPE_DISK_IMAGE -> broken;
      default -> false;
    };
  }

  /** A VMM offers only whole sectors, and Linux reads a squashfs in blocks of up to 4 KiB. */
  private boolean lacksPadding(long sizeBytes) {
    return format == Format.SQUASHFS && claimedBytes > sizeBytes / 4096 * 4096;
  }

  private boolean fits(AssetType type) {
    return switch (type) {
      case ASSET_TYPE_KERNEL -> format.kind == Kind.KERNEL;
      case ASSET_TYPE_ROOTFS -> format.kind == Kind.FILE_SYSTEM || format.kind == Kind.DISK;
      case ASSET_TYPE_INITRD ->
          format == Format.CPIO
              || (format.kind == Kind.COMPRESSED && format != Format.LZ4_FRAME)
              || format.kind == Kind.FILE_SYSTEM;
      // A guest may read any bytes from a disk.
      default ->
          format.kind != Kind.COMPRESSED && format.kind != Kind.VIRTUAL_DISK && !isFailedDownload();
    };
  }

  /** Whether it is a disk or a file system, in any format. */
  public boolean isDisk() {
    return isVirtualDisk() || fits(AssetType.ASSET_TYPE_ROOTFS);
  }

  /** Whether it is a disk in a format that Firecracker does not read. */
  public boolean isVirtualDisk() {
    return format.kind == Kind.VIRTUAL_DISK;
  }

  /** Whether "asset import" may make something of it that boots. */
  public boolean needsImport() {
    return isVirtualDisk() || format == Format.TAR || format == Format.ZIP;
  }

  /** Whether the file is what servers send instead of an image. */
  public boolean isFailedDownload() {
    return format == Format.HTML || format == Format.EMPTY;
  }

  /** Whether the file is text or empty. */
  public boolean isText() {
    return format == Format.TEXT || format == Format.EMPTY;
  }

  private String remedy() {
    return switch (format) {
      case GZIP, XZ, ZSTD, BZIP2 -> "upload it with --decompress, or pull it";
      case LZ4, LZMA, LZO -> "unpack it first";
      case LZ4_FRAME -> "unpack it first, or compress an initrd with: lz4 -l";
      case CPIO_OLD -> "make an initrd with: cpio -H newc";
      case ELF_UNBOOTABLE, ZBOOT -> "use the uncompressed Image of the same kernel";
      case QCOW2, QED, VMDK, VHD, VHDX, VDI, PARALLELS -> "convert it with \"asset import\"";
      case TAR, ZIP ->
          "\"asset import\" takes an archive of a container image or a disk; for other files, use: mke2fs -d";
      case HTML, TEXT, EMPTY -> "check whether its download has failed";
      case UNKNOWN, ELF_PROGRAM -> "check that it is the right file";
      default -> "check its type";
    };
  }
}
