/** What the registry and its clients must agree on, beyond the schema. */
@NullMarked
package dev.assetmanagerd.model;

import org.jspecify.annotations.NullMarked;
