package dev.assetmanagerd.clustertests.bench;

import com.google.common.net.HostAndPort;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import javax.net.SocketFactory;
import javax.net.ssl.SSLSocket;

/** Calls over one HTTP/1.1 connection, with so little code that it needs no warming up. */
final class LightHttp implements Closeable {
  private static final String LENGTH = "content-length:";

  private final String address;
  private final Socket socket;
  private final BufferedReader in;

  LightHttp(String address) throws IOException {
    this(address, SocketFactory.getDefault());
  }

  LightHttp(String address, SocketFactory sockets) throws IOException {
    this.address = address;
    HostAndPort server = HostAndPort.fromString(address);
    socket = sockets.createSocket(server.getHost(), server.getPort());
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(30_000);
    if (socket instanceof SSLSocket secured) {
      secured.startHandshake(); // servers wait only seconds for it
    }
    in =
        new BufferedReader(
            new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
  }

  /** Posts JSON in ASCII, and returns the body of the response. */
  String post(String path, String json) throws IOException {
    return post(path, "application/json", json);
  }

  /** Posts a Protobuf message, and returns the body of the response. */
  byte[] post(String path, byte[] message) throws IOException {
    return post(path, "application/proto", new String(message, StandardCharsets.ISO_8859_1))
        .getBytes(StandardCharsets.ISO_8859_1);
  }

  private String post(String path, String type, String content) throws IOException {
    String request =
        "POST "
            + path
            + " HTTP/1.1\r\nhost: "
            + address
            + "\r\ncontent-type: "
            + type
            + "\r\n"
            + LENGTH
            + content.length()
            + "\r\n\r\n"
            + content;
    socket.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
    String status = line();
    int length = -1;
    for (String line = line(); !line.isEmpty(); line = line()) {
      if (line.regionMatches(true, 0, LENGTH, 0, LENGTH.length())) {
        length = Integer.parseInt(line.substring(LENGTH.length()).strip());
      }
    }
    String body = length < 0 ? chunks() : read(length);
    if (!status.equals("HTTP/1.1 200 OK")) {
      throw new IOException(status + ": " + body);
    }
    return body;
  }

  private String chunks() throws IOException {
    StringBuilder body = new StringBuilder();
    int length;
    do {
      length = Integer.parseInt(line(), 16);
      body.append(read(length + 2), 0, length); // each chunk ends with CR LF
    } while (length > 0);
    return body.toString();
  }

  private String line() throws IOException {
    String line = in.readLine();
    if (line == null) {
      throw new EOFException(address);
    }
    return line;
  }

  private String read(int length) throws IOException {
    CharBuffer text = CharBuffer.allocate(length);
    while (text.hasRemaining()) {
      if (in.read(text) < 0) {
        throw new EOFException(address);
      }
    }
    return text.flip().toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
