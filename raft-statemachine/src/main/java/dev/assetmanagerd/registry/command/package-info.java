/**
 * The handlers that validate log commands and apply them to the registry.
 *
 * <p>Start with {@code RegistryFeatures}, which lists them; {@code LabelHandler} is a short
 * example. Each declares its commands and tables as a {@code RegistryFeature}. A handler lives for
 * one command, and has only its {@code Transaction}.
 *
 * <p>Commands run on the single apply thread of every node, and must be deterministic. A broken
 * rule is returned as a rejection, because an exception stops the node. Read-only helpers, such as
 * {@code ImportPreviews}, also run on callers' threads.
 */
@NullMarked
package dev.assetmanagerd.registry.command;

import org.jspecify.annotations.NullMarked;
