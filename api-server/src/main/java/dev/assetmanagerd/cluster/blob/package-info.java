/** Sends cached blobs from one node to another. */
@NullMarked
package dev.assetmanagerd.cluster.blob;

import org.jspecify.annotations.NullMarked;
