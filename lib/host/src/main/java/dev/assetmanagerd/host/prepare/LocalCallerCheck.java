package dev.assetmanagerd.host.prepare;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import org.jspecify.annotations.Nullable;

/** Tells whether a caller is on this node's host, by the address that it connects from. */
public final class LocalCallerCheck {
  private LocalCallerCheck() {}

  /** Whether an address is a loopback address or one of this host's. Asks the system each time. */
  public static boolean contains(@Nullable SocketAddress caller) {
    if (!(caller instanceof InetSocketAddress internet) || internet.getAddress() == null) {
      return false;
    }
    InetAddress address = internet.getAddress();
    if (address.isLoopbackAddress()) {
      return true;
    }
    try {
      return NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      return false;
    }
  }
}
