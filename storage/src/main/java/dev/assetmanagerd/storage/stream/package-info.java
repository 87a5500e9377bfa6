/** The one path of bulk bytes: reading, hashing and writing, without work for zeros. */
@NullMarked
package dev.assetmanagerd.storage.stream;

import org.jspecify.annotations.NullMarked;
