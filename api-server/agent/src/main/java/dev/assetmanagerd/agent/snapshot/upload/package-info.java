/** Uploads the journal's pending saves, and answers the calls that wait for them. */
@NullMarked
package dev.assetmanagerd.agent.snapshot.upload;

import org.jspecify.annotations.NullMarked;
