package dev.assetmanagerd.clustertests.chaos.history;

/** The kind of a call. */
public enum Kind {
  /** RegisterAsset. */
  REGISTER(true),
  /** UploadAsset. */
  UPLOAD(true),
  /** AcquireAsset, or AcquireLeases for several assets. */
  ACQUIRE(true),
  /** RenewLeases. */
  RENEW(true),
  /** ReleaseAsset. */
  RELEASE(true),
  /** DeleteAsset. */
  DELETE(true),
  /** GarbageCollect with deletion. */
  COLLECT(true),
  /** PrepareAssets. */
  PREPARE(true),
  /** OpenSession. */
  OPEN_SESSION(true),
  /** KeepSession. */
  KEEP_SESSION(true),
  /** CloseSession. */
  CLOSE_SESSION(true),
  /** GetAsset. */
  GET(false),
  /** ListAssets. */
  LIST(false),
  /** QueryAssets. */
  QUERY(false),
  /** MoveChannel at once. */
  MOVE_CHANNEL(true, Topic.CHANNEL),
  /** MoveChannel when the hosts are warm. */
  WARM_CHANNEL(true, Topic.CHANNEL),
  /** RollBackChannel. */
  ROLL_BACK_CHANNEL(true, Topic.CHANNEL),
  /** DeleteChannel. */
  DELETE_CHANNEL(true, Topic.CHANNEL),
  /** GetChannel. */
  GET_CHANNEL(false, Topic.CHANNEL),
  /** GetAsset of a channel. */
  GET_BY_CHANNEL(false, Topic.CHANNEL),
  /** QueryAssets of a channel. */
  QUERY_BY_CHANNEL(false, Topic.CHANNEL),
  /** AcquireAsset of a channel. */
  ACQUIRE_BY_CHANNEL(true, Topic.CHANNEL),
  /** PrepareAssets of a channel. */
  PREPARE_BY_CHANNEL(true, Topic.CHANNEL),
  /** ChangeLabels of one asset. */
  CHANGE_LABELS(true, Topic.LABELS),
  /** ChangeLabels that gives a label to one asset and takes it from another. */
  MOVE_LABEL(true, Topic.LABELS),
  /** GetLabels. */
  GET_LABELS(false, Topic.LABELS),
  /** QueryAssets for the label that moves. */
  QUERY_BY_LABEL(false, Topic.LABELS),
  /** UploadAsset of an asset that clients undelete. */
  UPLOAD_UNDELETABLE(true, Topic.UNDELETING),
  /** GetAsset of such an asset. */
  GET_UNDELETABLE(false, Topic.UNDELETING),
  /** PrepareAssets of such an asset, to read its bytes. */
  PREPARE_UNDELETED(true, Topic.UNDELETING),
  /** DeleteAsset without {@code now}. */
  DELETE_UNDOABLY(true, Topic.UNDELETING),
  /** DeleteAsset with {@code now}. */
  DELETE_NOW(true, Topic.UNDELETING),
  /** UndeleteAsset. */
  UNDELETE(true, Topic.UNDELETING),
  /** PurgeDeletedAssets of one id. */
  PURGE_DELETED(true, Topic.UNDELETING),
  /** AddSignature. */
  ADD_SIGNATURE(true, Topic.SIGNATURES),
  /** GetSignatures. */
  GET_SIGNATURES(false, Topic.SIGNATURES),
  /** UploadAsset of an image, or RegisterAsset by URL. */
  ADD_IMAGE(true, Topic.IMAGE),
  /** GetAsset of an image. */
  GET_IMAGE(false, Topic.IMAGE),
  /** PrefetchAsset. */
  PREFETCH_IMAGE(false, Topic.IMAGE),
  /** LocateAsset. */
  LOCATE_IMAGE(false, Topic.IMAGE),
  /** PrepareAssets of an image. */
  PREPARE_IMAGE(true, Topic.IMAGE),
  /** PrepareAssets of an image after all faults and all damage. */
  PREPARE_RESTORED(true, Topic.IMAGE),
  /** ChangeLabels of an image. */
  RELABEL_IMAGE(true, Topic.IMAGE),
  /** DeleteAsset of an image. */
  DELETE_IMAGE(true, Topic.IMAGE),
  /** UndeleteAsset of an image. */
  UNDELETE_IMAGE(true, Topic.IMAGE),
  /** No call of a node: the client changes a byte at the source of an image. */
  DAMAGE_IMAGE(false, Topic.IMAGE),
  /** No call of a node: the client changes that byte back. */
  RESTORE_IMAGE(false, Topic.IMAGE),
  /** UploadAsset of a kernel for a set. */
  UPLOAD_MEMBER(true, Topic.SET),
  /** UploadSet. */
  UPLOAD_SET(true, Topic.SET),
  /** GetSet. */
  GET_SET(false, Topic.SET),
  /** PrepareAssets of a set or its channel. */
  PREPARE_SET(true, Topic.SET),
  /** MoveChannel to a set. */
  MOVE_TO_SET(true, Topic.SET),
  /** DeleteAsset of a set. */
  DELETE_SET(true, Topic.SET),
  /** DeleteAsset of a member. */
  DELETE_MEMBER(true, Topic.SET),
  /** UndeleteAsset of a set. */
  UNDELETE_SET(true, Topic.SET),
  /** MoveChannel before the clients start, so that no collection takes an asset. */
  SHELTER(true, Topic.NONE),
  /** PurgeDeletedAssets of all ids, after the clients have ended. */
  PURGE_ALL(true, Topic.NONE);

  private final boolean write;
  private final Topic topic;

  Kind(boolean write) {
    this(write, Topic.ASSET);
  }

  Kind(boolean write, Topic topic) {
    this.write = write;
    this.topic = topic;
  }

  /** Returns what the call is about. */
  public Topic topic() {
    return topic;
  }

  /** Returns whether the call makes files, which it would make again if it were repeated. */
  public boolean makesFiles() {
    return this == PREPARE
        || this == PREPARE_BY_CHANNEL
        || this == PREPARE_UNDELETED
        || this == PREPARE_IMAGE
        || this == PREPARE_SET
        || this == PREPARE_RESTORED;
  }

  /** Returns whether the call may change the registry. See also {@link Call#mustWrite}. */
  public boolean isWrite() {
    return write;
  }
}
