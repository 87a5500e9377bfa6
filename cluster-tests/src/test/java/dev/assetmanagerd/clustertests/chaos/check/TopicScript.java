package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.History;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Outcome;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import java.util.List;
import java.util.Map;

/** Builds the history of one object by hand. Calls take 10 ms and follow one another. */
final class TopicScript {
  private final Script script = new Script();
  private final List<String> object;
  private long now;
  private int process;

  TopicScript(String... object) {
    this.object = List.of(object);
  }

  TopicScript ok(Kind kind, Map<String, String> terms, Map<String, String> facts) {
    return call(kind, terms, Script.ok(Value.saying(facts)));
  }

  TopicScript read(Kind kind, Map<String, String> facts) {
    return ok(kind, Map.of(), facts);
  }

  TopicScript refused(Kind kind, Map<String, String> terms, String code) {
    return call(kind, terms, Script.fail(code));
  }

  TopicScript notFound(Kind kind) {
    return refused(kind, Map.of(), "not_found");
  }

  TopicScript unknown(Kind kind, Map<String, String> terms) {
    return call(kind, terms, Script.unknown());
  }

  /** Gives the next call an idempotency key. */
  TopicScript key(String key) {
    script.key(key);
    return this;
  }

  /** Makes the next call at the same time as the last one. */
  TopicScript meanwhile() {
    now -= 20;
    return this;
  }

  /** Lets time pass in which nothing shows a leader. */
  TopicScript silence(long millis) {
    now += millis;
    return this;
  }

  /** Lets time pass in which other writes succeed. */
  TopicScript busy(long millis) {
    for (long end = now + millis; now < end; now += 100) {
      script.register(process++, now, now + 10);
    }
    return this;
  }

  private TopicScript call(Kind kind, Map<String, String> terms, Outcome outcome) {
    script.call(process++, now, now + 10, kind, object, Input.of(terms), outcome, 0);
    now += 20;
    return this;
  }

  /** Returns the names of the checks that are not kept. */
  List<String> broken() {
    History history = script.history();
    return TopicCheck.all(history, SearchBudget.USUAL).stream()
        .map(check -> check.check(history))
        .filter(verdict -> !verdict.isKept())
        .map(Verdict::check)
        .toList();
  }
}
