/**
 * Serves Connect, gRPC and gRPC-Web from plain grpc-java services on an Armeria server.
 *
 * <p>This package knows protocols, not assets. From the rest of the product, it may import only
 * general helpers.
 */
@NullMarked
package dev.assetmanagerd.connect;

import org.jspecify.annotations.NullMarked;
