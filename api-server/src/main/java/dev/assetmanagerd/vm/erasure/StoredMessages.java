package dev.assetmanagerd.vm.erasure;

import com.google.common.primitives.Bytes;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Optional;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How recovery records and erasures are written to the store: as protobuf in gzip, whose checksum
 * finds damage. This is stored format.
 */
public final class StoredMessages {
  private static final Logger log = LoggerFactory.getLogger(StoredMessages.class);

  /** An empty message has two bytes in a file, and up to a hundred in memory. */
  private static final int MAX_FIELDS = StoreMetadataFiles.MAX_BYTES / 32;

  /** Many threads read records. Larger ones than this are decoded one at a time. */
  private static final int SMALL_BYTES = 64 << 10;

  /** As in protobuf's own parser. */
  private static final int MAX_DEPTH = 100;

  private StoredMessages() {}

  public static byte[] encode(Message message) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      message.writeTo(out);
    }
    return bytes.toByteArray();
  }

  /** Empty if the file is damaged, or too large for the heap. */
  public static <T extends Message> Optional<T> decode(String file, byte[] bytes, T type) {
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
      byte[] begin = in.readNBytes(SMALL_BYTES);
      if (begin.length < SMALL_BYTES) {
        return Optional.of(parse(begin, type));
      }
      synchronized (StoredMessages.class) {
        byte[] all = Bytes.concat(begin, in.readNBytes(StoreMetadataFiles.MAX_BYTES - SMALL_BYTES));
        if (in.read() >= 0
            || fields(CodedInputStream.newInstance(all), type.getDescriptorForType(), 0)
                > MAX_FIELDS) {
          log.error(
              "the store's file {} has more than {} bytes or {} fields, and counts as damaged; a larger heap raises these limits",
              file,
              StoreMetadataFiles.MAX_BYTES,
              MAX_FIELDS);
          return Optional.empty();
        }
        return Optional.of(parse(all, type));
      }
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  @SuppressWarnings("unchecked") // a message's parser returns its own type
  private static <T extends Message> T parse(byte[] bytes, T type) throws IOException {
    return (T) type.getParserForType().parseFrom(bytes);
  }

  /** Counts the fields of a message and of those in it, without allocating them. */
  private static int fields(CodedInputStream in, Descriptor type, int depth) throws IOException {
    int count = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag(), count++) {
      FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
      if (depth > MAX_DEPTH || WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_START_GROUP) {
        throw new IOException("no release has written such a message");
      }
      if (field != null
          && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
          && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        count += fields(in, field.getMessageType(), depth + 1);
        in.popLimit(outer);
      } else {
        in.skipField(tag);
      }
    }
    return count;
  }
}
