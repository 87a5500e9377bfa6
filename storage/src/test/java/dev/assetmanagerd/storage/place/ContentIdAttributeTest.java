package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContentIdAttributeTest {
  @TempDir private Path temp;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path file;

  @BeforeEach
  void makeFile() throws IOException {
    file = Files.writeString(temp.resolve("file"), "content");
  }

  @Test
  void stampNamesTheContent() {
    ContentIdAttribute.put(file, "abc");

    assertThat(ContentIdAttribute.isOn(file, "abc")).isTrue();
    assertThat(ContentIdAttribute.isOn(file, "abcd")).isFalse();
    assertThat(ContentIdAttribute.isOn(file, "")).isFalse();
  }

  @Test
  void stampEndsWithTheFirstWrite() throws IOException {
    ContentIdAttribute.put(file, "abc");

    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {1}), 3);
    }

    assertThat(ContentIdAttribute.isOn(file, "abc")).isFalse();
  }

  @Test
  void fileWithoutStampHasUnknownContent() {
    assertThat(ContentIdAttribute.isOn(file, "abc")).isFalse();

    ContentIdAttribute.put(file, "");

    assertThat(ContentIdAttribute.isOn(file, "")).isFalse();
  }
}
