package dev.assetmanagerd.raft.ratis;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import org.apache.ratis.server.leader.FollowerInfo;

/**
 * Marks a member as caught up in Ratis's leader.
 *
 * <p>Without it, a listener, a listener that becomes a voter, and a member whose log appender was
 * restarted count as "being added" for ever. While such a member is down, every change of the
 * members fails; and the leader ignores a higher term that it reports.
 *
 * <p>RATIS-2283 describes this for restarted appenders. Delete this class when Ratis marks all
 * members as caught up. {@code MembershipTest} tests it.
 *
 * <p>Ratis's {@code catchUp} is not public, so it is called by reflection. If it is missing, the
 * node does not start.
 */
final class FollowerCaughtUpFlag {
  private static final String CLASS = "org.apache.ratis.server.impl.FollowerInfoImpl";

  private final MethodHandle catchUp;

  FollowerCaughtUpFlag() {
    try {
      Class<?> followers = Class.forName(CLASS);
      catchUp =
          MethodHandles.privateLookupIn(followers, MethodHandles.lookup())
              .findVirtual(followers, "catchUp", MethodType.methodType(void.class))
              .asType(MethodType.methodType(void.class, FollowerInfo.class));
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("this program does not support this version of Ratis", e);
    }
  }

  /**
   * Marks a member as caught up. Call this once it is in the Raft configuration and has accepted a
   * message.
   */
  void set(FollowerInfo member) {
    try {
      catchUp.invokeExact(member);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e); // catchUp() declares no checked exception
    }
  }
}
