package dev.assetmanagerd.packing;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/**
 * Gives the segments of the file that a pack stands for. It does not verify them. For one thread.
 */
final class PackReader implements Segments {
  private final DataInputStream in;
  private final Segments base;
  private final long sizeBytes;
  private final PackRecords records = new PackRecords();

  /** The segment of the next record. It is behind while that number is unread. */
  private long upcoming = -1;

  private boolean atRecord;

  /** The caller closes the base. */
  PackReader(Path pack, long sizeBytes, Segments base) throws IOException {
    this.base = base;
    this.sizeBytes = sizeBytes;
    this.in =
        new DataInputStream(
            new BufferedInputStream(
                Channels.newInputStream(FileChannel.open(pack).position(Packs.HEADER_BYTES))));
  }

  @Override
  public long next(long from) throws IOException {
    long number = Math.min(upcoming(), base.next(from));
    return number < Segments.count(sizeBytes) ? number : END;
  }

  private long upcoming() throws IOException {
    if (!atRecord) {
      long number;
      try {
        number = in.readLong();
      } catch (EOFException e) {
        throw new BadPackException("it ends too early");
      }
      if (number == END
          ? in.read() >= 0
          : (number <= upcoming || number >= Segments.count(sizeBytes))) {
        throw new BadPackException("a record is out of order, or beyond the end");
      }
      upcoming = number;
      atRecord = true;
    }
    return upcoming;
  }

  @Override
  public void read(long number, byte[] segment) throws IOException {
    base.read(number, segment);
    if (upcoming() == number) {
      atRecord = false;
      try {
        records.apply(in, segment);
      } catch (EOFException e) {
        throw new BadPackException("it ends too early");
      }
    }
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
