package dev.assetmanagerd.storage.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BlockIndexTest {
  private static final int BLOCK = 4096;

  private static byte[] indexOf(byte[] blob, int pieceBytes) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BlockIndexWriter writer = new BlockIndexWriter(out);
    for (int at = 0; at < blob.length; at += pieceBytes) {
      writer.write(ByteBuffer.wrap(blob, at, Math.min(pieceBytes, blob.length - at)));
    }
    writer.finish();
    return out.toByteArray();
  }

  private static void check(byte[] index, long blobBytes) throws IOException {
    BlockIndex.copy(new ByteArrayInputStream(index), blobBytes, OutputStream.nullOutputStream());
  }

  @Test
  void formatStaysAsItIs() throws IOException {
    byte[] blob = Arrays.copyOf(new byte[2 * BLOCK], 2 * BLOCK + 9);
    System.arraycopy(
        new byte[] {'1', '2', '3', '4', '5', '6', '7', '8', '9'}, 0, blob, 2 * BLOCK, 9);

    // The hash is made of the check values of CRC-32C and CRC-32.
    assertThat(HexFormat.of().formatHex(indexOf(blob, 100)))
        .startsWith(
            "414d4231"
                + "fffffffe"
                + "00000001"
                + "e3069283cbf43926"
                + "00000000"
                + "0000000000002009")
        .hasSize(2 * 36);
  }

  @Test
  void indexDoesNotDependOnThePiecesInWhichBytesCome() throws IOException {
    byte[] blob = new byte[1500 * BLOCK + 7];
    new Random(1).nextBytes(blob);
    Arrays.fill(blob, 5000, 50_000, (byte) 0);
    byte[] whole = indexOf(blob, blob.length);

    for (int piece : new int[] {1000, BLOCK, BLOCK + 1, 100_000}) {
      assertThat(indexOf(blob, piece)).isEqualTo(whole);
    }
    ByteArrayOutputStream copy = new ByteArrayOutputStream();
    BlockIndex.copy(new ByteArrayInputStream(whole), blob.length, copy);
    assertThat(copy.toByteArray()).isEqualTo(whole);
  }

  @Test
  void everyChangedByteAndEveryCutIsRefused() throws IOException {
    byte[] blob = new byte[9 * BLOCK];
    Arrays.fill(blob, 2 * BLOCK, 5 * BLOCK, (byte) 7);
    byte[] index = indexOf(blob, BLOCK);

    for (int at = 0; at < index.length; at++) {
      byte[] changed = index.clone();
      changed[at] ^= 1;
      byte[] cut = Arrays.copyOf(index, at);
      assertThatIOException().isThrownBy(() -> check(changed, blob.length));
      assertThatIOException().isThrownBy(() -> check(cut, blob.length));
    }
    assertThatIOException().isThrownBy(() -> check(index, blob.length - 1));
  }

  @Test
  void indexThatClaimsMoreThanTheBlobIsRefusedAtThatClaim() {
    for (int claim : new int[] {3, -3, Integer.MAX_VALUE, Integer.MIN_VALUE}) {
      byte[] start = ByteBuffer.allocate(8).putInt(BlockIndex.MAGIC).putInt(claim).array();

      assertThatIOException()
          .isThrownBy(() -> check(start, 2 * BLOCK))
          .withMessageContaining("not that of a blob of 8192 bytes");
    }
  }

  @Test
  void runsOfABaseOfTenGibAreFoundAfterTheirFirstFewBlocks(@TempDir Path directory)
      throws IOException {
    long[] hashes = new Random(2).longs(10L << 30 >> 12).toArray();
    ByteArrayOutputStream index = new ByteArrayOutputStream();
    BlockIndexWriter writer = new BlockIndexWriter(index);
    for (long hash : hashes) {
      writer.addHash(hash);
    }
    writer.finish(10L << 30);

    try (BlockHashLookup blocks =
        new BlockHashLookup(Files.createFile(directory.resolve("list")))) {
      blocks.add(new BlockIndexReader(new ByteArrayInputStream(index.toByteArray()), 10L << 30));
      for (int start : new Random(3).ints(200, 0, hashes.length - 50).toArray()) {
        BlockHashLookup.Place last = null;
        for (int block = start; block < start + 50; block++) {
          last = blocks.find(hashes[block]);
          assertThat(last).isIn(null, new BlockHashLookup.Place(0, (long) block * BLOCK));
        }
        assertThat(last).isNotNull();
      }
      for (long unknown : LongStream.rangeClosed(1, 1000).toArray()) {
        assertThat(blocks.find(unknown)).isNull();
      }
    }
    assertThat(directory).isEmptyDirectory();
  }
}
