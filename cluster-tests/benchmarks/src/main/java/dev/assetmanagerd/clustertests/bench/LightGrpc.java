package dev.assetmanagerd.clustertests.bench;

import com.google.common.net.HostAndPort;
import com.google.common.primitives.Ints;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Unary gRPC calls over one connection, for little CPU: the load shares its cores with the servers
 * that it measures. It reads no response headers; a call without a message has failed. Requests
 * must be small. Thread-safe.
 */
final class LightGrpc implements AutoCloseable {
  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RESET = 3;
  private static final int SETTINGS = 4;
  private static final int PING = 6;
  private static final int WINDOW_UPDATE = 8;
  private static final int END_STREAM = 1;
  private static final int ACK = 1;
  private static final int END_HEADERS = 4;
  private static final int WINDOW_BYTES = 1 << 30;
  private static final int PREFIX_BYTES = 5;

  private record Call(ByteArrayOutputStream body, CompletableFuture<InputStream> answer) {}

  private final String address;
  private final Socket socket;
  private final DataOutputStream out;
  private final Thread reader = new Thread(this::read, "light-grpc");
  private final DefaultHttp2HeadersEncoder encoder = new DefaultHttp2HeadersEncoder();
  private final Map<String, Http2Headers> headers = new HashMap<>();
  private final Map<Integer, Call> calls = new ConcurrentHashMap<>();
  private int lastStream = -1;

  LightGrpc(String address) {
    this.address = address;
    HostAndPort server = HostAndPort.fromString(address);
    try {
      socket = new Socket(server.getHost(), server.getPort());
      socket.setTcpNoDelay(true);
      out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream()));
      out.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
      frame(SETTINGS, 0, 0, new byte[0]);
      frame(WINDOW_UPDATE, 0, 0, Ints.toByteArray(WINDOW_BYTES));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    reader.setDaemon(true);
    reader.start();
  }

  /** Sends a request. The future completes on the thread that reads the connection. */
  synchronized void call(String method, byte[] message, CompletableFuture<InputStream> answer) {
    lastStream += 2;
    calls.put(lastStream, new Call(new ByteArrayOutputStream(), answer));
    try {
      ByteBuf block = Unpooled.buffer();
      encoder.encodeHeaders(lastStream, headers.computeIfAbsent(method, this::headersOf), block);
      frame(HEADERS, END_HEADERS, lastStream, ByteBufUtil.getBytes(block));
      frame(
          DATA,
          END_STREAM,
          lastStream,
          ByteBuffer.allocate(PREFIX_BYTES + message.length)
              .put((byte) 0)
              .putInt(message.length)
              .put(message)
              .array());
      if (!Thread.currentThread().equals(reader)) {
        out.flush();
      }
    } catch (IOException | Http2Exception e) {
      throw new IllegalStateException("cannot call " + address, e);
    }
  }

  private Http2Headers headersOf(String method) {
    return new DefaultHttp2Headers()
        .method("POST")
        .scheme("http")
        .authority(address)
        .path("/" + method)
        .add("content-type", "application/grpc")
        .add("te", "trailers");
  }

  private synchronized void frame(int type, int flags, int stream, byte[] payload)
      throws IOException {
    out.write(
        ByteBuffer.allocate(9)
            .putInt(payload.length << 8 | type)
            .put((byte) flags)
            .putInt(stream)
            .array());
    out.write(payload);
  }

  private synchronized void flush() throws IOException {
    out.flush();
  }

  private void read() {
    try {
      var in =
          new DataInputStream(
              new BufferedInputStream(
                  new FilterInputStream(socket.getInputStream()) {
                    @Override
                    public int read(byte[] bytes, int offset, int length) throws IOException {
                      flush(); // the requests that the last answers have caused
                      return super.read(bytes, offset, length);
                    }
                  }));
      long received = 0;
      while (true) {
        int head = in.readInt();
        int flags = in.readUnsignedByte();
        int stream = in.readInt();
        received(head & 0xff, flags, stream, in.readNBytes(head >>> 8));
        received += (head & 0xff) == DATA ? head >>> 8 : 0;
        if (received > WINDOW_BYTES / 2) {
          frame(WINDOW_UPDATE, 0, 0, Ints.toByteArray((int) received));
          received = 0;
        }
      }
    } catch (IOException e) {
      List.copyOf(calls.values()).forEach(call -> call.answer().completeExceptionally(e));
    }
  }

  private void received(int type, int flags, int stream, byte[] payload) throws IOException {
    if ((type == SETTINGS || type == PING) && (flags & ACK) == 0) {
      frame(type, ACK, 0, type == PING ? payload : new byte[0]);
    }
    Call call = calls.get(stream);
    if (call == null) {
      return;
    }
    if (type == DATA) {
      call.body().writeBytes(payload);
    }
    if (type == RESET || (flags & END_STREAM) != 0) {
      calls.remove(stream);
      byte[] body = call.body().toByteArray();
      if (type == RESET || body.length < PREFIX_BYTES) {
        call.answer().completeExceptionally(new IOException(address + " sent no message"));
      } else {
        call.answer()
            .complete(new ByteArrayInputStream(body, PREFIX_BYTES, body.length - PREFIX_BYTES));
      }
    }
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
