/** The rules. Each handler declares its commands and tables as a {@code RegistryFeature}. */
@NullMarked
package dev.assetmanagerd.registry.command;

import org.jspecify.annotations.NullMarked;
