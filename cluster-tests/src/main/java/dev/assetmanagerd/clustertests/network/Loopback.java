package dev.assetmanagerd.clustertests.network;

import dev.assetmanagerd.testsupport.FreePorts;
import java.util.List;

/** Puts all nodes on this machine, with different ports. Their links cannot be cut. */
public final class Loopback implements Network {
  private static final String ADDRESS = "127.0.0.1";

  private final FreePorts ports = new FreePorts();

  /** Reserves nothing yet. */
  public Loopback() {}

  @Override
  public Host newHost(String name) {
    return new Host(name, ADDRESS, ADDRESS, ports.next(), ports.next(), ports.next(), List.of());
  }

  @Override
  public void close() {
    ports.close();
  }
}
