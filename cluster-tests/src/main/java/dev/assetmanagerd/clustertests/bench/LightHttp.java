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

/** JSON calls over one HTTP/1.1 connection, with so little code that it needs no warming up. */
final class LightHttp implements Closeable {
  private static final String LENGTH = "content-length:";

  private final String address;
  private final Socket socket;
  private final BufferedReader in;

  LightHttp(String address) throws IOException {
    this.address = address;
    HostAndPort server = HostAndPort.fromString(address);
    socket = new Socket(server.getHost(), server.getPort());
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(30_000);
    in =
        new BufferedReader(
            new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
  }

  /** Posts a body in ASCII, and returns that of the response. */
  String post(String path, String json) throws IOException {
    String request =
        "POST "
            + path
            + " HTTP/1.1\r\nhost: "
            + address
            + "\r\ncontent-type: application/json\r\n"
            + LENGTH
            + json.length()
            + "\r\n\r\n"
            + json;
    socket.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
    String status = in.readLine();
    int length = 0;
    for (String line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
      if (line.regionMatches(true, 0, LENGTH, 0, LENGTH.length())) {
        length = Integer.parseInt(line.substring(LENGTH.length()).strip());
      }
    }
    CharBuffer body = CharBuffer.allocate(length);
    while (body.hasRemaining()) {
      if (in.read(body) < 0) {
        throw new EOFException(address);
      }
    }
    if (!"HTTP/1.1 200 OK".equals(status)) {
      throw new IOException(status + ": " + body.flip());
    }
    return body.flip().toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
