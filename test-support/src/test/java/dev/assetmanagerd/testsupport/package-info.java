/** Tests of the fault proxy and the free ports. */
@NullMarked
package dev.assetmanagerd.testsupport;

import org.jspecify.annotations.NullMarked;
