package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class SignatureModelTest {

  private static Map<String, String> named(String names) {
    return Map.of(Terms.SIGNATURES, names);
  }

  private static TopicScript signed(int times) {
    TopicScript script = new TopicScript("a");
    for (int i = 0; i < times; i++) {
      script.ok(Kind.ADD_SIGNATURE, named("s" + i), Map.of());
    }
    return script;
  }

  @Test
  void aReadHasEachAddedSignatureOnce() {
    assertThat(
            signed(2)
                .ok(Kind.ADD_SIGNATURE, named("s0"), Map.of())
                .read(Kind.GET_SIGNATURES, named("s0,s1"))
                .broken())
        .isEmpty();
    assertThat(signed(2).read(Kind.GET_SIGNATURES, named("s0")).broken())
        .containsExactly(CheckNames.SIGNATURES);
    assertThat(signed(1).read(Kind.GET_SIGNATURES, named("s0,s0")).broken())
        .containsExactly(CheckNames.SIGNATURES);
  }

  @Test
  void onlyASeventeenthSignatureIsRefused() {
    assertThat(
            signed(16)
                .refused(Kind.ADD_SIGNATURE, named("new"), "failed_precondition")
                .ok(Kind.ADD_SIGNATURE, named("s3"), Map.of())
                .broken())
        .isEmpty();
    assertThat(signed(17).broken()).containsExactly(CheckNames.SIGNATURES);
    assertThat(signed(15).refused(Kind.ADD_SIGNATURE, named("new"), "failed_precondition").broken())
        .containsExactly(CheckNames.SIGNATURES);
  }

  @Test
  void aSignatureOfUnknownOutcomeStaysOnceItWasSeen() {
    assertThat(
            signed(1)
                .unknown(Kind.ADD_SIGNATURE, named("s1"))
                .read(Kind.GET_SIGNATURES, named("s0"))
                .broken())
        .isEmpty();
    assertThat(
            signed(1)
                .unknown(Kind.ADD_SIGNATURE, named("s1"))
                .read(Kind.GET_SIGNATURES, named("s0,s1"))
                .read(Kind.GET_SIGNATURES, named("s0"))
                .broken())
        .containsExactly(CheckNames.SIGNATURES);
  }
}
