package dev.assetmanagerd.clustertests.chaos.report;

import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import java.util.ArrayList;
import java.util.List;

/** A few lines on why a run failed, for logs of which only the end is kept. */
public final class Recap {
  private static final int FINDINGS = 2;
  private static final int FIRST_LINES = 2;
  private static final int LAST_LINES = 5;
  private static final int WIDTH = 200;

  private Recap() {}

  /**
   * Returns the checks that were not kept, with their figures and their first findings in short.
   * Without such checks, returns the remark of the run.
   */
  public static String of(RunsReport.Run run, List<Verdict> verdicts) {
    List<Verdict> notKept = verdicts.stream().filter(verdict -> !verdict.isKept()).toList();
    StringBuilder text = new StringBuilder("\n" + run.word() + " " + run.name() + "\n");
    if (notKept.isEmpty()) {
      append(text, run.remark());
    }
    for (Verdict verdict : notKept) {
      text.append("  %s: %s %s\n".formatted(verdict.check(), verdict.result(), verdict.figures()));
      verdict.findings().stream().limit(FINDINGS).forEach(finding -> append(text, finding.what()));
      if (verdict.findings().size() > FINDINGS) {
        append(text, "and " + (verdict.findings().size() - FINDINGS) + " more");
      }
    }
    return text.toString();
  }

  /** The first lines of a finding say what is wrong, and the last ones often show where. */
  private static void append(StringBuilder text, String finding) {
    List<String> lines = new ArrayList<>(finding.lines().toList());
    if (lines.size() > FIRST_LINES + LAST_LINES) {
      lines.subList(FIRST_LINES, lines.size() - LAST_LINES).clear();
      lines.add(FIRST_LINES, "...");
    }
    for (String line : lines) {
      text.append("    ");
      text.append(line.length() > WIDTH ? line.substring(0, WIDTH) + "..." : line).append('\n');
    }
  }
}
