package dev.assetmanagerd.clustertests.chaos.workload;

import java.util.Arrays;
import java.util.random.RandomGenerator;

/** The next action of a client. The weights are relative to each other. */
enum Step {
  ACQUIRE(220),
  ACQUIRE_SEVERAL(50),
  RELEASE(190),
  RENEW(80),
  REGISTER(100),
  UPLOAD(40),
  DELETE(45),
  COLLECT(3),
  PREPARE(40),
  GET(140),
  LIST(30),
  QUERY(20),
  SESSION(80),
  REPEAT(20),
  TURN_AWAY(10);

  private final int weight;

  Step(int weight) {
    this.weight = weight;
  }

  int weight() {
    return weight;
  }

  /** Chooses a step by weight. */
  static Step draw(RandomGenerator random) {
    int left = random.nextInt(Arrays.stream(values()).mapToInt(Step::weight).sum());
    for (Step step : values()) {
      left -= step.weight;
      if (left < 0) {
        return step;
      }
    }
    throw new AssertionError("the weights have changed");
  }
}
