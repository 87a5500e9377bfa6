/**
 * Opens what the configuration describes: stores, certificates, policies and the data directory.
 */
@NullMarked
package dev.assetmanagerd.setup;

import org.jspecify.annotations.NullMarked;
