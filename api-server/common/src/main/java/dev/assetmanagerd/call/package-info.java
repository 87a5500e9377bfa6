/**
 * Everything that all calls need: headers, fields, errors, page tokens, and access to the registry.
 * Code about leases, uploads or builds belongs in the folder of that name.
 */
@NullMarked
package dev.assetmanagerd.call;

import org.jspecify.annotations.NullMarked;
