package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class UndeleteModelTest {

  private static final Map<String, String> WINDOW = Map.of(Terms.WINDOW, "3000");

  private static Map<String, String> bytes(String content) {
    return Map.of(Terms.CONTENT, content);
  }

  private static Map<String, String> count(int count) {
    return Map.of(Terms.COUNT, Integer.toString(count));
  }

  private static TopicScript uploaded() {
    return new TopicScript("u").ok(Kind.UPLOAD_UNDELETABLE, bytes("one"), bytes("one"));
  }

  private static TopicScript deleted() {
    return uploaded().ok(Kind.DELETE_UNDOABLY, WINDOW, count(1));
  }

  private static TopicScript replaced() {
    return deleted().ok(Kind.UPLOAD_UNDELETABLE, bytes("two"), bytes("two"));
  }

  @Test
  void anUndeletedAssetHasItsBytes() {
    assertThat(
            deleted()
                .notFound(Kind.GET_UNDELETABLE)
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .read(Kind.PREPARE_UNDELETED, bytes("one"))
                .broken())
        .isEmpty();
    assertThat(
            deleted()
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .read(Kind.PREPARE_UNDELETED, bytes("other"))
                .broken())
        .containsExactly(CheckNames.UNDELETING);
    assertThat(
            deleted()
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .notFound(Kind.GET_UNDELETABLE)
                .broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void theWindowDoesNotEndEarly() {
    assertThat(deleted().busy(3100).notFound(Kind.UNDELETE).broken()).isEmpty();
    assertThat(deleted().busy(2500).notFound(Kind.UNDELETE).broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void theWindowEndsLateOnlyWithoutALeader() {
    assertThat(deleted().silence(9000).ok(Kind.UNDELETE, Map.of(), bytes("one")).broken())
        .isEmpty();
    assertThat(deleted().busy(6000).ok(Kind.UNDELETE, Map.of(), bytes("one")).broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void aWindowThatHasEndedStaysClosed() {
    assertThat(
            deleted()
                .silence(4000)
                .notFound(Kind.UNDELETE)
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void anAssetDeletedForGoodDoesNotComeBack() {
    assertThat(uploaded().ok(Kind.DELETE_NOW, Map.of(), count(1)).notFound(Kind.UNDELETE).broken())
        .isEmpty();
    assertThat(
            uploaded()
                .ok(Kind.DELETE_NOW, Map.of(), count(1))
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .broken())
        .containsExactly(CheckNames.UNDELETING);
    assertThat(
            deleted()
                .ok(Kind.PURGE_DELETED, Map.of(), count(1))
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void nowPurgesEarlierDeletions() {
    for (TopicScript script : List.of(deleted(), replaced())) {
      assertThat(
              script
                  .ok(Kind.DELETE_NOW, Map.of(), count(1))
                  .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                  .broken())
          .containsExactly(CheckNames.UNDELETING);
    }
    assertThat(deleted().ok(Kind.DELETE_NOW, Map.of(), count(1)).notFound(Kind.UNDELETE).broken())
        .isEmpty();
    assertThat(deleted().notFound(Kind.DELETE_NOW).broken()).containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void aPurgeCountsWhatCouldBeUndeleted() {
    assertThat(deleted().silence(4000).ok(Kind.PURGE_DELETED, Map.of(), count(0)).broken())
        .isEmpty();
    assertThat(deleted().ok(Kind.PURGE_DELETED, Map.of(), count(0)).broken())
        .containsExactly(CheckNames.UNDELETING);
    assertThat(deleted().ok(Kind.PURGE_DELETED, Map.of(), count(2)).broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void undeletingDoesNotReplaceANewAsset() {
    assertThat(replaced().refused(Kind.UNDELETE, Map.of(), "already_exists").broken()).isEmpty();
    assertThat(replaced().ok(Kind.UNDELETE, Map.of(), bytes("one")).broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void theLatestDeletionIsUndone() {
    assertThat(
            replaced()
                .ok(Kind.DELETE_UNDOABLY, WINDOW, count(1))
                .ok(Kind.UNDELETE, Map.of(), bytes("two"))
                .broken())
        .isEmpty();
    assertThat(
            replaced()
                .ok(Kind.DELETE_UNDOABLY, WINDOW, count(1))
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .broken())
        .containsExactly(CheckNames.UNDELETING);
  }

  @Test
  void theWindowOfAnUnansweredDeletionMayBeginAtAnyTime() {
    assertThat(
            uploaded()
                .unknown(Kind.DELETE_UNDOABLY, WINDOW)
                .busy(9000)
                .ok(Kind.UNDELETE, Map.of(), bytes("one"))
                .broken())
        .isEmpty();
  }
}
