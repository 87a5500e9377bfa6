/**
 * The values that all layers of the registry share: queries, pages, positions, features and errors.
 */
@NullMarked
package dev.assetmanagerd.registry.model;

import org.jspecify.annotations.NullMarked;
