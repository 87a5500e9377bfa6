package dev.assetmanagerd.storage.file;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;

/**
 * The functions of the C library that the JDK lacks. Anywhere but on 64-bit Linux, they fail with
 * ENOSYS. Thread-safe.
 *
 * <p>Each signature that is linked costs start-up time and memory, so all functions share one. That
 * works because Linux passes the first six integers and pointers in the same registers, whatever
 * their width, and a function ignores those that it does not expect.
 */
@SuppressWarnings("restricted")
public enum LibC {
  ADJTIMEX,
  CLOSE,
  CONNECT,
  DUP3,
  FALLOCATE,
  FCNTL,
  GETSOCKOPT,
  GETXATTR,
  IOCTL,
  LGETXATTR,
  LINKAT,
  LREMOVEXATTR,
  LSEEK,
  LSETXATTR,
  MINCORE,
  MMAP,
  MUNMAP,
  NAME_TO_HANDLE_AT,
  OPEN,
  PIPE2,
  POLL,
  POSIX_FADVISE,
  PRCTL,
  READ,
  SENDMSG,
  SETXATTR,
  SOCKET,
  SPLICE,
  STATFS,
  STRERROR,
  SYNC_FILE_RANGE;

  // These have the same values on x86-64 and AArch64.
  public static final int AT_FDCWD = -100;
  public static final int AT_SYMLINK_FOLLOW = 0x400;
  public static final int O_RDONLY = 0;
  public static final int O_WRONLY = 1;
  public static final int O_RDWR = 2;
  public static final int O_NONBLOCK = 0x800;
  public static final int O_CLOEXEC = 0x80000;
  public static final int ENOSYS = 38;
  static final int ENXIO = 6;
  static final int SEEK_DATA = 3;
  static final int SEEK_HOLE = 4;

  /** 0 if this platform lacks the function. */
  private final long address =
      System.getProperty("os.name").equals("Linux") && ValueLayout.ADDRESS.byteSize() == Long.BYTES
          ? Linker.nativeLinker()
              .defaultLookup()
              .find(name().toLowerCase(Locale.ROOT))
              .orElse(MemorySegment.NULL)
              .address()
          : 0;

  /** Linked at the first call. */
  private static final class Downcall {
    /** It is variadic because open, ioctl and fcntl are, which on x86-64 read one more register. */
    static final MethodHandle HANDLE =
        Linker.nativeLinker()
            .downcallHandle(
                FunctionDescriptor.of(
                    JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG),
                Linker.Option.firstVariadicArg(2),
                Linker.Option.captureCallState("errno"));
  }

  /** An open file descriptor. It must be closed only once, because its number is then reused. */
  public record Descriptor(int number) implements AutoCloseable {
    private static final short POLLIN = 1;
    private static final int EINTR = 4;

    /** Waits for bytes or the end of the stream, and returns false if neither has come. */
    boolean awaitReadable(Duration wait) throws Failure {
      byte[] events = new byte[8]; // struct pollfd
      ByteBuffer.wrap(events).order(ByteOrder.nativeOrder()).putInt(number).putShort(POLLIN);
      try {
        return POLL.call(events, 1, wait.toMillis()) > 0;
      } catch (Failure e) {
        if (e.errno() == EINTR) {
          return false;
        }
        throw e;
      }
    }

    @Override
    public void close() {
      var _ = CLOSE.succeeds(this);
    }
  }

  /** A function has returned -1. */
  public static final class Failure extends IOException {
    private final int errno;

    private Failure(int errno) {
      this.errno = errno;
    }

    public int errno() {
      return errno;
    }

    @Override
    public String getMessage() {
      try {
        MemorySegment text = MemorySegment.ofAddress(STRERROR.call(errno));
        return "[" + errno + "] " + text.reinterpret(Integer.MAX_VALUE).getString(0);
      } catch (Failure _) {
        return "this needs 64-bit Linux";
      }
    }
  }

  /** Opens an existing file. Child processes do not inherit the descriptor. */
  public static Descriptor open(Path file, int flags) throws Failure {
    return new Descriptor((int) OPEN.call(file, flags | O_CLOEXEC));
  }

  /** Like {@link #call}, for a function that returns 0 on success. */
  public boolean succeeds(Object... arguments) {
    try {
      return call(arguments) == 0;
    } catch (Failure _) {
      return false;
    }
  }

  /**
   * Calls the function, and returns its result.
   *
   * @param arguments integers, descriptors, paths, strings, and arrays of bytes or longs. The
   *     function gets a copy of each array, which is then copied back
   */
  @CanIgnoreReturnValue
  @SuppressWarnings("IfChainToSwitch") // linking a pattern switch would delay short commands
  public long call(Object... arguments) throws Failure {
    if (address == 0) {
      throw new Failure(ENOSYS);
    }
    try (Arena arena = Arena.ofConfined()) {
      long[] words = new long[6];
      MemorySegment[] arrays = new MemorySegment[arguments.length];
      MemorySegment[] copies = new MemorySegment[arguments.length];
      for (int i = 0; i < arguments.length; i++) {
        Object argument = arguments[i];
        if (argument instanceof Number number) {
          words[i] = number.longValue();
        } else if (argument instanceof Descriptor descriptor) {
          words[i] = descriptor.number();
        } else if (argument instanceof Path || argument instanceof String) {
          words[i] = arena.allocateFrom(argument.toString()).address();
        } else {
          arrays[i] =
              argument instanceof byte[] bytes
                  ? MemorySegment.ofArray(bytes)
                  : MemorySegment.ofArray((long[]) argument);
          copies[i] = arena.allocate(arrays[i].byteSize(), Long.BYTES).copyFrom(arrays[i]);
          words[i] = copies[i].address();
        }
      }
      MemorySegment errno = arena.allocate(Linker.Option.captureStateLayout());
      long result = invoke(errno, words);
      if (result == -1) {
        throw new Failure(errno.get(JAVA_INT, 0));
      }
      for (int i = 0; i < arrays.length; i++) {
        if (arrays[i] != null) {
          arrays[i].copyFrom(copies[i]);
        }
      }
      return result;
    }
  }

  private long invoke(MemorySegment errno, long[] words) {
    MemorySegment function = MemorySegment.ofAddress(address);
    long register;
    try {
      register =
          (long)
              Downcall.HANDLE.invokeExact(
                  function, errno, words[0], words[1], words[2], words[3], words[4], words[5]);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new AssertionError(e);
    }
    // If the result is an int, the upper half of its register is undefined.
    return this == LSEEK || this == MMAP || this == STRERROR ? register : (int) register;
  }
}
