package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.assetmanagerd.base.Threads;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** Sends one file to each HTTP client, with sendfile as a web server does. */
final class FileServer implements Closeable {
  private final ServerSocketChannel socket;

  FileServer(Path file) throws IOException {
    socket =
        ServerSocketChannel.open().bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    Threads.start("file-server", () -> serve(file));
  }

  String url() {
    return "http://127.0.0.1:" + socket.socket().getLocalPort();
  }

  private void serve(Path file) {
    while (socket.isOpen()) {
      try (SocketChannel client = socket.accept();
          FileChannel bytes = FileChannel.open(file)) {
        client.read(ByteBuffer.allocate(4096));
        client.write(
            US_ASCII.encode("HTTP/1.0 200 OK\r\nContent-Length: " + bytes.size() + "\r\n\r\n"));
        for (long at = 0; at < bytes.size(); ) {
          at += bytes.transferTo(at, bytes.size() - at, client);
        }
      } catch (IOException e) {
        // The client reports it, unless this server was closed.
      }
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
