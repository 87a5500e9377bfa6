/**
 * Value types that all layers of the registry share: queries, pages, log positions and errors.
 *
 * <p>Start with {@code FormatFeature}, which says what each format level adds. These values can be
 * passed between threads.
 */
@NullMarked
package dev.assetmanagerd.registry.model;

import org.jspecify.annotations.NullMarked;
