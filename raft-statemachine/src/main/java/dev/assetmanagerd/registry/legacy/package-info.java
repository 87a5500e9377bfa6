/**
 * Rules of old format levels: which level a field needs, and how levels 8 to 10 decide about erased
 * and deleted blobs. These do not record who wrote a blob, and infer that from times and names.
 *
 * <p>The results of these rules must never change, because logs and clusters of those levels still
 * exist. From level 11, the rules for blobs only interpret erasures that older programs recorded.
 */
@NullMarked
package dev.assetmanagerd.registry.legacy;

import org.jspecify.annotations.NullMarked;
