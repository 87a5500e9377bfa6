package dev.assetmanagerd.vm.erasure;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.vm.v1.Erasure;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ErasureRecordsTest {
  @Test
  void everyPartOfALargeErasureListsAUidAndIsNotSplitAgain() {
    List<String> blobs = IntStream.range(0, 2500).mapToObj(i -> "blob-" + i).toList();
    Erasure erasure =
        Erasure.newBuilder().setName("vm").setUid("u").addUids("u").addAllLocations(blobs).build();

    List<Erasure> parts = ErasureRecords.parts(erasure);

    assertThat(parts.stream().flatMap(part -> part.getLocationsList().stream())).isEqualTo(blobs);
    assertThat(parts).hasSize(3);
    for (Erasure part : parts) {
      assertThat(part.getUidsList()).containsExactly("u");
      assertThat(ErasureRecords.parts(part)).containsExactly(part);
    }
  }
}
