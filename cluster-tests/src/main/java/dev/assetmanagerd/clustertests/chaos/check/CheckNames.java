package dev.assetmanagerd.clustertests.chaos.check;

/** Names of the checks in verdicts and reports. */
public final class CheckNames {
  /** {@link LinearizabilityCheck}. */
  public static final String LINEARIZABLE = "linearizable per asset";

  /** {@link ChannelModel}. */
  public static final String CHANNELS = "linearizable per channel";

  /** {@link LabelModel}. */
  public static final String LABELS = "labels are linearizable";

  /** {@link UndeleteModel}. */
  public static final String UNDELETING = "undeleting is linearizable";

  /** {@link SignatureModel}. */
  public static final String SIGNATURES = "signatures are linearizable";

  /** {@link LostWritesCheck}. */
  public static final String LOST_WRITES = "no acknowledged write lost";

  /** {@link KeyedRepliesCheck}. */
  public static final String KEYS = "one key, one effect";

  /** {@link LeaseLifeCheck}. */
  public static final String LEASE_LIFE = "leases live as long as promised";

  /** The stopwatch beside the cluster. */
  public static final String STOPWATCH = "leases live as long as promised, by a stopwatch";

  /** {@link WriteGapCheck}. */
  public static final String WRITE_GAPS = "writes succeed with a quorum alive";

  /** {@link OutcomesCheck}. */
  public static final String OUTCOMES = "calls end as they may";

  /** {@link SufficientActivityCheck}. */
  public static final String ENOUGH = "enough has happened";

  /** The harm itself. If this fails, it says nothing about the cluster's promises. */
  public static final String HARM = "harm is done and undone";

  /** The observer of leased assets. */
  public static final String OBSERVED = "leased assets are there and counted";

  /** The observer of blobs. */
  public static final String BLOBS = "blobs of leased assets are right";

  /** The clients' own checks of uploaded and prepared bytes. */
  public static final String BYTES = "clients get the bytes they asked for";

  /** {@link PlacedFilesCheck}. */
  public static final String PLACED = "placed files have their checksums";

  /** The clients' own checks of the directories that sets were prepared into. */
  public static final String ONE_SET = "no VM gets files of two sets";

  /** The clients' own checks of the members of sets. */
  public static final String WHOLE_SETS = "no set lacks a member";

  /** The nodes' writes, threads and files after the clients have ended. */
  public static final String REST = "a cluster left alone comes to rest";

  /** The time from the end of all harm until all nodes have caught up. */
  public static final String RECOVERS = "recovers";

  /** The final comparison of all replicas. */
  public static final String REPLICAS = "replicas are equal";

  /** The observer of changes. */
  public static final String WATCHED = "a watcher gets every change once";

  private CheckNames() {}
}
