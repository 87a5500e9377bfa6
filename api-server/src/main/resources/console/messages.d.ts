// The responses that the console reads, as JSON. 64-bit numbers are strings, and empty fields may be left out.

type Int = string | number | undefined;
type Labels = Record<string, string>;
type Content = Node | string | false | undefined | Content[];

interface FreedBytes {
  when: string;
  bytes: Int;
}

interface Asset {
  id: string;
  name: string;
  type: string;
  status: string;
  backend: string;
  location: string;
  sizeBytes: Int;
  checksum: string;
  labels?: Labels;
  createdBy?: string;
  sourceImage?: string;
  createdAt: Int;
  lastAccessedAt: Int;
  referenceCount: Int;
  /** The console adds this to a set: the size of its files. */
  setBytes?: Int;
}

interface Scope {
  labels?: Labels;
  channels?: string[];
  types?: string[];
}

interface AuditEvent {
  timeMillis: Int;
  caller: string;
  method: string;
  action: string;
  ids?: string[];
  names?: string[];
  vms?: string[];
  refusal?: string;
  reason?: string;
  incomplete?: boolean;
}

interface Backup {
  id?: string;
  state: string;
  location?: string;
  begunAt: Int;
  sizeBytes: Int;
}

interface StorePart {
  kind: string;
  split?: string;
  labelValue?: string;
  bytes: Int;
  files: Int;
}

interface SetFile {
  name: string;
  sizeBytes: Int;
  extendToBytes: Int;
  shared?: boolean;
  empty?: boolean;
  secret?: boolean;
  assetId?: string;
}

interface Lease {
  id: string;
  assetId: string;
  acquiredBy: string;
  acquiredAt: Int;
  expiresInMillis: Int;
  sessionId?: string;
}

interface Sample {
  timeMillis: Int;
  leaderId?: string;
  assets: Int;
  setFiles: Int;
  assetBytes: Int;
  leases: Int;
  callsPerSecond: Int;
  meanMillis: Int;
  cacheHits: Int;
  cacheFetches: Int;
}

interface Member {
  nodeId: string;
  role: string;
  apiAddress: string;
  term: Int;
  commitIndex: Int;
  appliedIndex: Int;
  ready?: boolean;
  version?: string;
  formatLevel: Int;
  formatLevelMax: Int;
  error?: string;
}

interface Usage {
  name: string;
  count: Int;
  bytes: Int;
}

interface Note {
  caller?: string;
  movedBy?: string;
  reason?: string;
}

interface Move {
  revision: Int;
  assetId: string;
  movedAt: Int;
  note?: Note;
  restoredRevision: Int;
  previousRevision: Int;
}

interface Warming {
  assetId: string;
  hosts?: string;
  note?: Note;
  askedAt: Int;
  percent: Int;
  error?: string;
}

interface Channel {
  name: string;
  current?: Move;
  keep: Int;
  warming?: Warming;
  warmHosts?: string;
}

interface Host {
  nodeId: string;
  labels?: Labels;
  state: string;
  presentBytes: Int;
  readyCopies: Int;
  error?: string;
}

interface Agent {
  id: string;
  labels?: Labels;
  version?: string;
  cacheBytes: Int;
  cacheMaxBytes: Int;
  offlineAnswers: Int;
  nodeId: string;
  silentMillis: Int;
  connected?: boolean;
  warnings?: string[];
}

interface Deleted {
  asset: Asset;
  number: Int;
  deletedAt: Int;
  deletedBy?: string;
  expiredSnapshot?: boolean;
  collected?: boolean;
  collection: Int;
  expiresInSeconds: Int;
  setBytes: Int;
}

interface Quota {
  subject: { caller?: string; label?: { key: string; value?: string } };
  maxBytes: Int;
  maxAssets: Int;
  usedBytes: Int;
  usedAssets: Int;
  deletedBytes: Int;
}

interface Build {
  dockerImage: string;
  status: string;
  assetId?: string;
  errorMessage?: string;
  currentStep?: string;
  progressPercent: Int;
  requestedAt: Int;
  changedAt: Int;
  labels?: Labels;
}

interface Save {
  id: string;
  createdAt: Int;
  resume?: boolean;
  initial?: boolean;
  image?: string;
  checkpoint?: string;
  damaged?: boolean;
  fullBytes: Int;
  storedBytes: Int;
}

interface PendingSave {
  id: string;
  host: string;
  acceptedAt: Int;
  problem?: string;
  lost?: boolean;
}

interface Vm {
  name: string;
  uid: string;
  state: string;
  options?: { labels?: Labels; keep: Int; ttlSeconds: Int; monitor?: string };
  origin?: string;
  owner?: { host: string; directory: string; since: Int };
  head?: Save;
  saves?: Save[];
  pending?: PendingSave[];
  createdAt: Int;
  expiresAt: Int;
  storedBytes: Int;
}

/** What a running action gets from its dialog. */
interface Dialog {
  closed: AbortSignal;
  progress: (done: number, all: number, text: string) => void;
}

type Paged<T> = T & { nextPageToken?: string };
type Uploaded = { upload: { id: string; offset: Int } };

interface Responses {
  "asset/DeleteAsset": { deleted?: boolean; message?: string };
  "asset/ReleaseAsset": object;
  "asset/GarbageCollect": { deletedAssets?: Asset[]; freed?: FreedBytes[] };
  "audit/ListEvents": Paged<{ events?: AuditEvent[] }>;
  "backup/CreateBackup": object;
  "backup/ListBackups": { hasPlace?: boolean; backups?: Backup[]; inStore?: Backup[] };
  "build/ListBuilds": Paged<{ builds?: Build[] }>;
  "channel/DeleteChannel": object;
  "channel/GetChannel": { channel: Channel; history?: Move[] };
  "channel/ListChannels": { channels?: Channel[] };
  "channel/MoveChannel": object;
  "channel/RollBackChannel": object;
  "cluster/GetClusterStatus": { nodes: Member[] };
  "cluster/TransferLeadership": object;
  "console/GetOverview": {
    clusterId: string;
    nodeId: string;
    caller: string;
    roles: string[];
    scope?: Scope;
    samples: Sample[];
    undeleteSeconds: Int;
    maxAgeSeconds: Int;
    backupsKept: Int;
    vms: Int;
    saves: Int;
  };
  "console/GetUsage": { types?: Usage[]; labels?: Usage[]; hosts?: Usage[] };

  "garbage/ExplainAsset": { asset: Asset; reasons?: { kind: string; message: string }[]; deletionNumber: Int };
  "garbage/GetStoreUsage": { parts?: StorePart[]; totalBytes: Int; totalFiles: Int };
  "garbage/ListDeletedAssets": Paged<{ assets?: Deleted[]; lastNumber: Int }>;
  "garbage/PurgeDeletedAssets": { purged: Int };
  "garbage/UndeleteAsset": object;
  "label/ChangeLabels": object;
  "image/InspectAsset": { description: string; warning?: string };
  "image/StartPull": object;
  "label/GetLabels": { labels?: Labels; revision: Int };
  "lease/ListLeases": Paged<{ leases?: Lease[] }>;
  "lease/ListSessions": Paged<{
    sessions?: { id: string; host: string; openedAt: Int; expiresInMillis: Int; leaseCount: Int }[];
  }>;
  "prefetch/ListHosts": {
    agents?: Agent[];
    ownedVms?: Record<string, number>;
    unreachableNodeIds?: string[];
    images?: { holdings?: Record<string, Host> };
  };
  "prefetch/LocateAsset": { asset: Asset; hosts?: Host[] };
  "prefetch/PrefetchAsset": object;
  "quota/ListQuotas": { quotas?: Quota[] };
  "retention/ListRetentionRules": {
    rules?: { name: string; type?: string; labels?: Labels; per?: string; keep: Int; maxAgeSeconds: Int }[];
  };
  "set/ListSets": {
    sets?: { asset: Asset; vm?: string; parent?: string; state: string; fullBytes?: string; storedBytes?: string }[];
    nextPageToken?: string;
  };
  "set/GetSet": {
    manifest: { variants: { requires?: Labels; files: SetFile[] }[] };
    members?: Asset[];
    snapshot?: { note?: { uses?: { monitor?: string[] } } };
  };
  "search/FindAssets": { assets?: Asset[]; total: Int; moreThanTotal?: boolean; setBytes?: Record<string, Int> };
  "signature/GetSignatures": { signatures?: string[]; rule?: string; refusal?: string };
  "transfer/OpenUpload": Uploaded;
  "transfer/GetUpload": Uploaded;
  "transfer/CompleteUpload": { asset: Asset };
  "transfer/AbortUpload": unknown;
  "vm/CreateVm": { warnings?: string[] };
  "vm/RestoreVm": { warnings?: string[] };
  "vm/DeleteVm": { warnings?: string[] };
  "vm/GetVm": { vm: Vm };
  "vm/ListVms": Paged<{ vms?: Vm[] }>;
}
