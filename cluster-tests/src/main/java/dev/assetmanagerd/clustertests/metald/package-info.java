/**
 * The stand-in for metald, which all tests and benchmarks share: its calls, its connection, and the
 * guest that it boots.
 */
@NullMarked
package dev.assetmanagerd.clustertests.metald;

import org.jspecify.annotations.NullMarked;
