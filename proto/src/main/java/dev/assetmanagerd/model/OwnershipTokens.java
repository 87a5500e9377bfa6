package dev.assetmanagerd.model;

import com.google.common.hash.Hashing;
import java.util.regex.Pattern;

/**
 * Ownership tokens, with which a caller names one run of a VM.
 *
 * <p>A token is a hash of the host's claim, which is itself secret, and the number of the run. One
 * claim covers several runs if the host prepares the VM again before it has become free. A token
 * without a number stands for all of them. The state machine compares tokens, so their form must
 * not change.
 */
public final class OwnershipTokens {
  private static final int HASH_DIGITS = 16;
  private static final Pattern FORM = Pattern.compile("[0-9a-f]{16}(-[0-9]{1,18})?");

  private OwnershipTokens() {}

  public static String ofClaim(long claim) {
    return Hashing.sha256().hashLong(claim).toString().substring(0, HASH_DIGITS);
  }

  public static String ofRun(long claim, long run) {
    return ofClaim(claim) + "-" + run;
  }

  public static boolean areOfOneClaim(String token, String other) {
    return token.regionMatches(0, other, 0, HASH_DIGITS);
  }

  public static boolean isWellFormed(String token) {
    return FORM.matcher(token).matches();
  }

  /**
   * Whether a caller's token, which may be empty, permits a call about this run. The token of a
   * later run does, because the cluster has not heard of runs that started in an outage.
   */
  public static boolean permits(String token, long claim, long run) {
    return token.isEmpty()
        || (isWellFormed(token)
            && token.startsWith(ofClaim(claim))
            && (token.length() == HASH_DIGITS
                || Long.parseLong(token.substring(HASH_DIGITS + 1)) >= run));
  }
}
