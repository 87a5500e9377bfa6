/**
 * Reads blobs from external HTTP addresses. They are never written or deleted.
 *
 * <p>Callers of the API choose the addresses, so they must not get access to networks that only the
 * node can reach. {@link dev.assetmanagerd.storage.http.HttpLocation} checks the address itself,
 * {@link dev.assetmanagerd.storage.http.HostAllowlist} the host, and {@link
 * dev.assetmanagerd.storage.http.AllowedAddressRules} the network address that it resolves to. All
 * three are applied to each redirect, too.
 *
 * <p>Start with {@code HttpSource} for web assets, or {@code WebClient} for pulls. Requests block
 * the caller's thread; a watchdog thread aborts those that get no response in time.
 */
@NullMarked
package dev.assetmanagerd.storage.http;

import org.jspecify.annotations.NullMarked;
