package dev.assetmanagerd.registry.sql;

import dev.assetmanagerd.registry.model.RegistryException;
import java.sql.ResultSet;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/**
 * The current row of a result. Columns are numbered from 1. Only valid in the callback that
 * receives it.
 */
public final class Row {
  private final ResultSet results;

  Row(ResultSet results) {
    this.results = results;
  }

  /** The column must be NOT NULL. */
  public String text(int column) {
    try {
      String value = results.getString(column);
      if (value == null) {
        throw new RegistryException("column " + column + " is null where it must not be");
      }
      return value;
    } catch (SQLException e) {
      throw new RegistryException("cannot read column " + column, e);
    }
  }

  /** The column must be NOT NULL. */
  public byte[] bytes(int column) {
    try {
      byte[] value = results.getBytes(column);
      if (value == null) {
        throw new RegistryException("column " + column + " is null where it must not be");
      }
      return value;
    } catch (SQLException e) {
      throw new RegistryException("cannot read column " + column, e);
    }
  }

  /** Null if the column is null. */
  public @Nullable String textOrNull(int column) {
    try {
      return results.getString(column);
    } catch (SQLException e) {
      throw new RegistryException("cannot read column " + column, e);
    }
  }

  /** 0 if the column is null. */
  public long integer(int column) {
    try {
      return results.getLong(column);
    } catch (SQLException e) {
      throw new RegistryException("cannot read column " + column, e);
    }
  }

  /** The column must have 32-bit values only. */
  public int small(int column) {
    return Math.toIntExact(integer(column));
  }

  public boolean isNull(int column) {
    try {
      return results.getObject(column) == null;
    } catch (SQLException e) {
      throw new RegistryException("cannot read column " + column, e);
    }
  }
}
