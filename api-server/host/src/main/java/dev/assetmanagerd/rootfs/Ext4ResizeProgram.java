package dev.assetmanagerd.rootfs;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.Optional;

/**
 * The program with which the init grows a mounted ext4, because busybox has no resize2fs. The
 * guest's kernel does the work, so the program is too small to be worth two cross-compilers.
 *
 * <p>It is called as {@code grow 3<DEVICE 4<MOUNT_POINT}, and exits with the errno:
 *
 * <pre>{@code
 * ioctl(3, BLKGETSIZE64, &size);
 * size /= 4096;
 * exit(-ioctl(4, EXT4_IOC_RESIZE_FS, &size));
 * }</pre>
 */
final class Ext4ResizeProgram {
  private static final String X86_64 =
      """
      b810000000  mov eax, 16              ioctl
      bf03000000  mov edi, 3
      be72120880  mov esi, 0x80081272      BLKGETSIZE64
      4889e2      mov rdx, rsp             &size
      0f05        syscall
      48c12a0c    shr qword ptr [rdx], 12
      b810000000  mov eax, 16              ioctl
      bf04000000  mov edi, 4
      be10660840  mov esi, 0x40086610      EXT4_IOC_RESIZE_FS
      0f05        syscall
      6bf8ff      imul edi, eax, -1
      b83c000000  mov eax, 60              exit
      0f05        syscall
      """;

  private static final String AARCH64 =
      """
      a80380d2    mov x8, 29               ioctl
      600080d2    mov x0, 3
      414e82d2    mov x1, 0x1272
      0101b0f2    movk x1, 0x8008, lsl 16  BLKGETSIZE64
      e2030091    mov x2, sp               &size
      010000d4    svc 0
      400040f9    ldr x0, [x2]
      00fc4cd3    lsr x0, x0, 12
      400000f9    str x0, [x2]
      800080d2    mov x0, 4
      01c28cd2    mov x1, 0x6610
      0101a8f2    movk x1, 0x4008, lsl 16  EXT4_IOC_RESIZE_FS
      010000d4    svc 0
      e00300cb    neg x0, x0
      a80b80d2    mov x8, 93               exit
      010000d4    svc 0
      """;

  private static final short EM_X86_64 = 62;
  private static final short EM_AARCH64 = 183;
  private static final short FILE_HEADER_BYTES = 64;
  private static final short SEGMENT_HEADER_BYTES = 56;
  private static final long LOAD_ADDRESS = 0x400000;

  private Ext4ResizeProgram() {}

  /** Returns the executable for an architecture in the spelling of {@code uname -m}. */
  static Optional<byte[]> of(String architecture) {
    return switch (architecture) {
      case "x86_64" -> Optional.of(elf(EM_X86_64, X86_64));
      case "aarch64" -> Optional.of(elf(EM_AARCH64, AARCH64));
      default -> Optional.empty();
    };
  }

  private static byte[] elf(short machine, String listing) {
    byte[] code = HexFormat.of().parseHex(listing.replaceAll(" .*\n", ""));
    int headers = FILE_HEADER_BYTES + SEGMENT_HEADER_BYTES;
    int size = headers + code.length;
    return ByteBuffer.allocate(size)
        .order(ByteOrder.LITTLE_ENDIAN)
        .put("\177ELF\2\1\1".getBytes(US_ASCII)) // 64 bits, little-endian, version 1
        .position(16)
        .putShort((short) 2) // e_type: executable
        .putShort(machine)
        .putInt(1) // e_version
        .putLong(LOAD_ADDRESS + headers) // e_entry
        .putLong(FILE_HEADER_BYTES) // e_phoff
        .putLong(0) // e_shoff
        .putInt(0) // e_flags
        .putShort(FILE_HEADER_BYTES)
        .putShort(SEGMENT_HEADER_BYTES)
        .putShort((short) 1) // e_phnum
        .position(FILE_HEADER_BYTES)
        .putInt(1) // p_type: load
        .putInt(5) // p_flags: read and execute
        .putLong(0) // p_offset
        .putLong(LOAD_ADDRESS) // p_vaddr
        .putLong(LOAD_ADDRESS) // p_paddr
        .putLong(size) // p_filesz
        .putLong(size) // p_memsz
        .putLong(64 << 10) // p_align: the largest page
        .put(code)
        .array();
  }
}
