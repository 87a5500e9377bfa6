/**
 * Benchmarks. Each one measures, prints a Markdown table and asserts nothing. Everything that a
 * benchmark compares takes turns in the same run, because figures of a shared machine are
 * comparable only then.
 */
@NullMarked
package dev.assetmanagerd.clustertests.bench;

import org.jspecify.annotations.NullMarked;
