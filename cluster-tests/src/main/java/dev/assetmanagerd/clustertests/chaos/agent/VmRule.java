package dev.assetmanagerd.clustertests.chaos.agent;

import io.grpc.Status.Code;
import java.util.List;

/** The six rules of docs/api/vms.md. */
enum VmRule {
  ONE_OWNER("a VM has one owner, and only its saves move the head"),
  LAST_SAVE("a prepare gives the last accepted save"),
  ONE_MOMENT("memory comes only with the disks of its moment"),
  STAYS_DELETED("a deleted VM stays deleted, and its successor shares nothing with it"),
  OPTIONS_STAY("a setting that a call leaves out stays"),
  BYTES_STAY("accepted bytes go only by retention or by name");

  final String check;

  VmRule(String check) {
    this.check = check;
  }

  void expect(String what, Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new BrokenPromise(
          check, "%s: expected %s, but got %s".formatted(what, expected, actual));
    }
  }

  void expectRefusal(String what, Answer answer, Code... codes) {
    if (!List.of(codes).contains(answer.code())) {
      throw new BrokenPromise(
          check, "%s: expected one of %s, but got %s".formatted(what, List.of(codes), answer));
    }
  }
}
