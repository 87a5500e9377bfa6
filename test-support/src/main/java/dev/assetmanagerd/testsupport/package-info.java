/**
 * What the tests of all modules share: S3 servers, proxies that inject faults, scratch file
 * systems, certificates, free ports and JUnit extensions.
 *
 * <p>The S3 server runs in its own process with its own class path, so that its libraries do not
 * mix with the product's. This package must not know the product.
 */
@NullMarked
package dev.assetmanagerd.testsupport;

import org.jspecify.annotations.NullMarked;
