/** Threads, waiting, back-off and durable files. This package knows nothing else of the product. */
@NullMarked
package dev.assetmanagerd.base;

import org.jspecify.annotations.NullMarked;
