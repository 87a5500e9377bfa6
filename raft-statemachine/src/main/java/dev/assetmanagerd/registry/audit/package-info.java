/**
 * Records and searches the audit trail, which is part of the replicated registry.
 *
 * <p>Start with {@code AuditEventDefinition}, which defines each command's event. {@code
 * AuditTrail} writes events on the apply thread, and {@code AuditSearch} reads them on the caller's
 * thread.
 */
@NullMarked
package dev.assetmanagerd.registry.audit;

import org.jspecify.annotations.NullMarked;
