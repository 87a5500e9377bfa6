package dev.assetmanagerd.storage.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A client's connection to a Unix socket. Unlike the JDK's, it can pass a file descriptor. Only
 * {@link #read} waits. For one thread.
 */
public final class UnixConnection implements AutoCloseable {
  private static final int AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;
  private static final int SOCK_DGRAM = 2;
  private static final int SOL_SOCKET = 1;
  private static final int SCM_RIGHTS = 1;
  private static final int MSG_NOSIGNAL = 0x4000;
  private static final int SO_PEERCRED = 17;
  private static final int EPROTOTYPE = 91;
  private static final int ECONNREFUSED = 111;
  private static final int ADDRESS_BYTES = 110;

  private final LibC.Descriptor socket;

  /**
   * @throws ConnectException if no process listens
   */
  public UnixConnection(Path path) throws IOException {
    this(path, SOCK_STREAM);
  }

  private UnixConnection(Path path, int kind) throws IOException {
    int type = kind | LibC.O_NONBLOCK | LibC.O_CLOEXEC;
    byte[] address = new byte[ADDRESS_BYTES];
    struct(address).putShort((short) AF_UNIX).put(path.toString().getBytes(UTF_8));
    socket = new LibC.Descriptor((int) LibC.SOCKET.call(AF_UNIX, type, 0));
    try {
      LibC.CONNECT.call(socket, address, ADDRESS_BYTES);
    } catch (LibC.Failure e) {
      socket.close();
      throw e.errno() == ECONNREFUSED ? new ConnectException("no process listens on it") : e;
    }
  }

  /**
   * Whether a process is known to listen on a socket. That process notices nothing, and may be busy
   * with another client, because the kernel itself refuses a client of the wrong type.
   */
  public static boolean hasListener(Path path) {
    try (var _ = new UnixConnection(path, SOCK_DGRAM)) {
      return false; // it takes datagrams, as a syslog socket does
    } catch (IOException e) {
      return e instanceof LibC.Failure failure && failure.errno() == EPROTOTYPE;
    }
  }

  private static ByteBuffer struct(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
  }

  /** Sends a short message, with a copy of a descriptor if there is one. */
  public void write(byte[] bytes, LibC.@Nullable Descriptor passed) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      long data = arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes).address();
      long[] message = new long[7]; // struct msghdr
      message[2] = arena.allocateFrom(ValueLayout.JAVA_LONG, data, bytes.length).address();
      message[3] = 1;
      if (passed != null) {
        byte[] control = new byte[24]; // struct cmsghdr with one descriptor, and padding
        struct(control).putLong(20).putInt(SOL_SOCKET).putInt(SCM_RIGHTS).putInt(passed.number());
        message[4] = arena.allocateFrom(ValueLayout.JAVA_BYTE, control).address();
        message[5] = control.length;
      }
      if (LibC.SENDMSG.call(socket, message, MSG_NOSIGNAL) != bytes.length) {
        throw new IOException("the other process does not read its socket");
      }
    }
  }

  /** Returns the number of bytes: 0 if none have come in time, and -1 at the end of the stream. */
  public int read(byte[] buffer, Duration wait) throws IOException {
    if (!socket.awaitReadable(wait)) {
      return 0;
    }
    int count = (int) LibC.READ.call(socket, buffer, buffer.length);
    return count == 0 ? -1 : count;
  }

  /** The id of the process that listens, or 0 if it is outside this process's PID namespace. */
  public int peerPid() throws IOException {
    byte[] credentials = new byte[12]; // struct ucred
    byte[] length = struct(new byte[Integer.BYTES]).putInt(credentials.length).array();
    LibC.GETSOCKOPT.call(socket, SOL_SOCKET, SO_PEERCRED, credentials, length);
    return struct(credentials).getInt();
  }

  @Override
  public void close() {
    socket.close();
  }
}
