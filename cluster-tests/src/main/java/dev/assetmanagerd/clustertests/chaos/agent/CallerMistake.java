package dev.assetmanagerd.clustertests.chaos.agent;

/** What a careless caller does wrong. An agent can see each of these. */
enum CallerMistake {
  FORGETS_DIFF,
  FORGETS_MONITOR,
  FORGETS_SHARED,
  /** Offers a diff without diff, monitor and shared. */
  FORGETS_ALL_FLAGS,
  /** Offers the memory that the guest was resumed from. */
  FORGETS_SOURCE,
  FORGETS_MEMORY,
  FORGETS_STATE,
  FORGETS_DISK,
  EMPTY_MEMORY,
  EMPTY_STATE,
  /** Offers the memory and state of the last pause, although the guest has run since. */
  STALE_FILES,
  BAD_LABEL,
  /** Sends the last pause again, with a new idempotency key. */
  REPEATS_ID,
  /** Gives a new pause the id of the last one. */
  REUSES_ID,
  /** Pauses two copies of the guest on two hosts, and goes on with both. */
  TWO_HOSTS,
  /** Prepares a snapshot again after the guest has run on its files. */
  REPEATS_PREPARE,
  /** Prepares a snapshot into the directory that it was published from. */
  PREPARES_NEWER,
  /** Pauses, deletes disk and state, and prepares the snapshot before into that directory. */
  PREPARES_OLDER
}
