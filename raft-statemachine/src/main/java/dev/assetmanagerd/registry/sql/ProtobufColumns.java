package dev.assetmanagerd.registry.sql;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import dev.assetmanagerd.registry.model.RegistryException;
import java.io.IOException;

/** Converts Protobuf messages to and from the bytes of a column. */
public final class ProtobufColumns {
  private ProtobufColumns() {}

  /**
   * Serializes a message with its map entries sorted, so that all replicas store the same bytes.
   */
  public static byte[] encoded(MessageLite message) {
    byte[] bytes = new byte[message.getSerializedSize()];
    CodedOutputStream out = CodedOutputStream.newInstance(bytes);
    out.useDeterministicSerialization();
    try {
      message.writeTo(out);
    } catch (IOException e) {
      throw new IllegalStateException("writing to an array cannot fail", e);
    }
    out.checkNoSpaceLeft();
    return bytes;
  }

  public static <M> M decoded(Parser<M> parser, byte[] bytes) {
    try {
      return parser.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new RegistryException("a stored message cannot be read", e);
    }
  }
}
