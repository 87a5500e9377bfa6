package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.cache.CacheFixture.content;
import static dev.assetmanagerd.storage.cache.CacheFixture.digest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.storage.file.FileVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Damaged files, and changes that people make to the directory. */
class CacheRepairTest {
  private static final int MIB = 1 << 20;

  @TempDir private Path temp;

  @Test
  void damagedFilesThatAnOlderVersionKeptAreDeleted() throws Exception {
    Path old = Files.createDirectories(temp.resolve("quarantine/of-an-operator"));
    Path foreign = Files.createFile(old.resolve("notes"));
    Path damaged = Files.createFile(old.resolveSibling(digest(content(1, MIB)) + ".1.1"));

    new CacheFixture(temp, 4 * MIB).close();

    assertThat(damaged).doesNotExist();
    assertThat(foreign).exists();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void heldFileIsNotIntactOnceItWasWrittenToOrReplaced(boolean fromDrive) throws Exception {
    byte[] content = content(3, MIB);
    try (CacheFixture fixture = new CacheFixture(temp, 4 * MIB);
        LocalBlob first = fixture.hold(content, TestSource.good(content))) {
      assertThat(first.isIntact(fromDrive)).isTrue();
      rot(fixture.file(content), content);
      assertThat(first.isIntact(fromDrive)).isFalse();
      assertThat(fixture.file(content)).doesNotExist();

      try (LocalBlob second = fixture.hold(content, TestSource.good(content))) {
        assertThat(first.isIntact(fromDrive)).isFalse();
        assertThat(second.isIntact(fromDrive)).isTrue();
        Files.setLastModifiedTime(second.path(), FileTime.fromMillis(1));
        assertThat(second.isIntact(fromDrive)).isFalse();
      }
    }
  }

  @Test
  void unreadableFileIsDeletedAndFetchedAgain() throws Exception {
    byte[] content = content(4, MIB);
    try (CacheFixture fixture = new CacheFixture(temp.resolve("cache"), 4 * MIB)) {
      fixture.fill(content);
      linkInstead(fixture.file(content), "first");
      fixture.fill(content);
      assertThat(Files.isRegularFile(fixture.file(content), LinkOption.NOFOLLOW_LINKS)).isTrue();
      assertThat(fixture.file(content)).hasBinaryContent(content);
      assertThat(fixture.cache.counters().corrupt.sum()).isEqualTo(1);

      linkInstead(fixture.file(content), "second");
      assertThat(fixture.cache.verify(digest(content))).isFalse();
      assertThat(fixture.cache.counters().corrupt.sum()).isEqualTo(2);
    }
  }

  @Test
  void damageCountsOnceUntilItsFileHasBeenIntactAgain() throws Exception {
    byte[] content = content(12, MIB);
    try (CacheFixture fixture = new CacheFixture(temp, 4 * MIB)) {
      fixture.fill(content);
      FileVersion file = FileVersion.of(fixture.file(content));
      fixture.cache.report(file, /* intact= */ false);
      fixture.cache.report(file, /* intact= */ false);
      assertThat(fixture.cache.damagedFiles()).isEqualTo(1);
      fixture.hold(content).close(); // it was only misread

      FileTime time = Files.getLastModifiedTime(fixture.file(content));
      rot(fixture.file(content), content);
      Files.setLastModifiedTime(fixture.file(content), time);
      fixture.cache.report(file, /* intact= */ false);

      assertThat(fixture.cache.holdCached(digest(content), content.length)).isEmpty();
    }
  }

  @Test
  void verifyFindsDamagedFiles() throws Exception {
    byte[] right = content(5, MIB);
    byte[] wrong = content(6, MIB);
    byte[] deleted = content(7, MIB);
    try (CacheFixture fixture = new CacheFixture(temp, 4 * MIB)) {
      fixture.fill(right);
      fixture.fill(wrong);
      fixture.fill(deleted);
      rot(fixture.file(wrong), wrong);
      Files.delete(fixture.file(deleted));

      assertThat(fixture.cache.verify(digest(right))).isTrue();
      assertThat(fixture.cache.verify(digest(wrong))).isFalse();
      assertThat(fixture.cache.verify(digest(wrong))).as("it is no longer there").isTrue();
      assertThat(fixture.cache.verify(digest(deleted))).isTrue();
    }
  }

  @Test
  void holderOfADamagedFileHoldsItsReplacement() throws Exception {
    byte[] content = content(8, 3 * MIB);
    byte[] other = content(9, 3 * MIB);
    try (CacheFixture fixture = new CacheFixture(temp, 7 * MIB)) {
      try (LocalBlob held = fixture.hold(content, TestSource.good(content))) {
        rot(fixture.file(content), content);
        fixture.fill(content);
        assertThat(fixture.cache.counters().corrupt.sum()).isEqualTo(1);

        fixture.fill(other);
        assertThatExceptionOfType(CacheFullException.class)
            .isThrownBy(() -> fixture.fill(content(10, 5 * MIB)));
        assertThat(held.path()).hasBinaryContent(content);
      }
      fixture.fill(content(10, 5 * MIB));
      assertThat(fixture.file(content)).doesNotExist();
    }
  }

  @Test
  void damagedFileThatCannotBeRemovedIsNotUsed() throws Exception {
    byte[] content = content(11, MIB);
    try (CacheFixture fixture = new CacheFixture(temp, 4 * MIB)) {
      fixture.fill(content);
      FileTime time = Files.getLastModifiedTime(fixture.file(content));
      rot(fixture.file(content), content);
      Files.setLastModifiedTime(fixture.file(content), time); // as a disk does
      fixture.hold(content).close();
      Files.delete(temp.resolve("partial"));
      Files.createFile(temp.resolve("partial"));

      assertThatExceptionOfType(IOException.class)
          .isThrownBy(() -> fixture.cache.verify(digest(content)));

      assertThatExceptionOfType(IOException.class)
          .isThrownBy(() -> fixture.cache.holdCached(digest(content), content.length));
      assertThatExceptionOfType(IOException.class)
          .isThrownBy(() -> fixture.hold(content, TestSource.good(content)));
    }
  }

  private void linkInstead(Path file, String name) throws IOException {
    Path moved = Files.move(file, temp.resolve(name));
    Files.createSymbolicLink(file, moved);
  }

  /** Flips a byte. */
  private static void rot(Path file, byte[] content) throws IOException {
    byte[] bytes = content.clone();
    bytes[bytes.length / 2] ^= 1;
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    Files.write(file, bytes);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("r--r--r--"));
  }
}
