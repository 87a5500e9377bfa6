package dev.assetmanagerd.agent.save.inventory;

import com.google.common.base.Preconditions;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnknownFieldSet;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.storage.file.ByteRangeList;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/**
 * Encodes the ranges of diffs. Entries, records and claims stay in memory, where a range takes two
 * or three bytes. Files of 0.4.0 and before have pairs of numbers instead, which are converted when
 * they are read.
 */
public final class DiffRangeCodec {
  private static final int PAGE = SparseFiles.BLOCK_BYTES;

  private DiffRangeCodec() {}

  static ByteString encode(List<Data> ranges) {
    ByteString.Output bytes = ByteString.newOutput();
    CodedOutputStream out = CodedOutputStream.newInstance(bytes);
    try {
      long end = 0;
      for (Data range : ranges) {
        writeDistance(out, range.start() - end);
        writeDistance(out, range.bytes());
        end = range.end();
      }
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteString();
  }

  /** A positive number counts pages, and a negative one bytes. */
  private static void writeDistance(CodedOutputStream out, long bytes) throws IOException {
    Preconditions.checkArgument(bytes >= 0, "the ranges are not sorted");
    out.writeSInt64NoTag(bytes % PAGE == 0 ? bytes / PAGE : -bytes);
  }

  private static long readDistance(CodedInputStream in) throws IOException {
    long number = in.readSInt64();
    return number < 0 ? -number : number * PAGE;
  }

  static List<Data> decode(Diff diff) {
    List<Data> ranges = new ByteRangeList();
    for (int i = 0; i + 1 < diff.getRangesCount(); i += 2) {
      ranges.add(new Data(diff.getRanges(i), diff.getRanges(i + 1)));
    }
    CodedInputStream in = diff.getDistances().newCodedInput();
    try {
      long end = 0;
      while (!in.isAtEnd()) {
        long start = end + readDistance(in);
        end = start + readDistance(in);
        ranges.add(new Data(start, end));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return ranges;
  }

  /** The memory that an entry's ranges take. */
  public static long bytesIn(SaveEntry entry) {
    return entry.getDiffsMap().values().stream()
        .mapToLong(diff -> diff.getDistances().size())
        .sum();
  }

  private static Diff compact(Diff diff) {
    return diff.getRangesCount() == 0
        ? diff
        : diff.toBuilder().clearRanges().setDistances(encode(decode(diff))).build();
  }

  /** Drops the reserved fields, in which older agents have kept up to megabytes of ranges. */
  public static DirectoryRecord compact(DirectoryRecord record) {
    return record.toBuilder().setUnknownFields(UnknownFieldSet.getDefaultInstance()).build();
  }

  public static SaveEntry compact(SaveEntry entry) {
    SaveEntry.Builder next = entry.toBuilder();
    entry.getDiffsMap().forEach((name, diff) -> next.putDiffs(name, compact(diff)));
    return (entry.hasDirectory() ? next.setDirectory(compact(entry.getDirectory())) : next).build();
  }

  public static Claim compact(Claim claim) {
    return claim.hasDirectory()
        ? claim.toBuilder().setDirectory(compact(claim.getDirectory())).build()
        : claim;
  }
}
