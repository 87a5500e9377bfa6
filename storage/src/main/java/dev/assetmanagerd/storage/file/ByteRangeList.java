package dev.assetmanagerd.storage.file;

import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.Objects;
import java.util.RandomAccess;

/**
 * A compact list of byte ranges, backed by one array. Memory matters, because a diff snapshot can
 * have hundreds of thousands of ranges, and many VMs may be saved at once. Not thread-safe while it
 * is being modified.
 */
public final class ByteRangeList extends AbstractList<Data> implements RandomAccess {
  private long[] bounds = new long[0];
  private int size;

  @Override
  public int size() {
    return size;
  }

  @Override
  public Data get(int index) {
    Objects.checkIndex(index, size);
    return new Data(bounds[2 * index], bounds[2 * index + 1]);
  }

  @Override
  public Data set(int index, Data range) {
    Data before = get(index);
    bounds[2 * index] = range.start();
    bounds[2 * index + 1] = range.end();
    return before;
  }

  @Override
  public boolean add(Data range) {
    if (2 * size == bounds.length) {
      bounds = Arrays.copyOf(bounds, 2 * (size + size / 2 + 1));
    }
    set(size++, range);
    return true;
  }
}
