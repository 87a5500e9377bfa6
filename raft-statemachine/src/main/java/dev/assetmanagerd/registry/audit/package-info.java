/** Records and searches the audit trail. */
@NullMarked
package dev.assetmanagerd.registry.audit;

import org.jspecify.annotations.NullMarked;
