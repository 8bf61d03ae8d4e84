// The responses of api/v1, as far as the front end reads them. See docs/reference/console_api/README.md.

declare namespace Api {
  /** A 64-bit integer in decimal. */
  type Int = string;
  /** Null if unknown. */
  type MaybeInt = string | null;

  interface TopicPartition { topic: string; partition: number }
  interface Sampled { sampledAt: Int; warnings: string[] }

  interface Info {
    version: string; program: string | null; log: { kind: string; name: string | null };
    authentication: string; user: string | null; restricted: boolean; writes: boolean; libraries: string[];
    results: RunResult[] | null;
  }
  interface RunResult { topic: string; stored: string | null }

  interface Finding {
    severity: "critical" | "warning" | "notice"; kind: string; text: string; advice: string | null;
    object: string; since: MaybeInt; firstSeen: MaybeInt;
    symptoms: { kind: string; object: string; text: string }[];
    target: { view: string; name: string | null; partition: number | null } | null;
  }
  interface Overview {
    sampledAt: Int; nodes: number | null; topics: number | null; partitions: number | null; groups: number | null;
    findings: Finding[];
  }

  interface Replicas {
    partition: number; state: string; leader: number | null; replicas: number[]; isr: number[]; elr: number[];
    minIsr: number | null;
  }
  interface Disk { path: string; totalBytes: MaybeInt; usableBytes: MaybeInt; logBytes: MaybeInt; error: string | null }
  interface ClusterNode {
    id: number; address: string | null; rack: string | null; role: string | null; state: string; metadataLag: MaybeInt;
    replicas: number; leaders: number; problems: string[]; disks: Disk[] | null;
  }
  interface Cluster extends Sampled {
    clusterId: string | null; controller: number | null; healthy: boolean; problems: string[]; nodes: ClusterNode[];
    partitions: number; underReplicated: number; underMinIsr: number; offline: number; reassigning: number;
    total: number; affectedPartitions: (Replicas & TopicPartition)[];
  }

  interface TopicTotals {
    topic: string; id: string | null; internal: boolean; replicationFactor: number; minIsr: number | null;
    offline: number; underMinIsr: number; underReplicated: number; records: MaybeInt; endOffsets: MaybeInt;
    sizeBytes: MaybeInt; unknownPartitions: number;
  }
  interface TopicSummary extends TopicTotals { partitions: number }
  interface Topics extends Sampled { total: number; topics: TopicSummary[] }
  interface Partition extends Replicas {
    logStartOffset: MaybeInt; localLogStartOffset: MaybeInt; highWatermark: MaybeInt; sizeBytes: MaybeInt;
    error: string | null;
  }
  interface Setting { name: string; value: string | null; isDefault: boolean }
  interface Topic extends TopicTotals, Sampled {
    partitions: Partition[]; total: number; tiered: boolean; settings: Setting[] | null; groups: GroupSummary[];
  }

  interface GroupTotals {
    group: string; type: string | null; state: string | null; topics: string[]; partitions: number | null;
    lag: MaybeInt;
    lagMs: MaybeInt; currentOffsets: MaybeInt; endOffsets: MaybeInt; unknownPartitions: number; error: string | null;
  }
  interface GroupSummary extends GroupTotals { members: number | null }
  interface Groups extends Sampled { total: number; groups: GroupSummary[] }
  interface Member {
    memberId: string; groupInstanceId: string | null; clientId: string; host: string; partitions: TopicPartition[];
    partitionCount: number;
  }
  interface GroupOffset extends TopicPartition {
    currentOffset: MaybeInt; logEndOffset: MaybeInt; lag: MaybeInt; lagMs: MaybeInt; memberId: string | null;
    error: string | null;
  }
  interface Group extends GroupTotals, Sampled {
    members: Member[]; memberCount: number; assignor: string | null; total: number; offsets: GroupOffset[];
  }
  interface Reset { executed: boolean; offsets: (TopicPartition & { currentOffset: MaybeInt; newOffset: Int })[] }

  interface Field {
    size: Int; format: string; text: string; truncated: boolean; error?: string; schemaId?: number;
    window?: { key: string; start: string; end: string | null };
  }
  interface LogRecord {
    partition: number; offset: Int; timestamp: MaybeInt; key: Field | null; value: Field | null;
    headers: { name: string; value: Field | null }[]; headersOmitted: number;
  }
  interface Range { partition: number; from: Int; to: Int; logStart: Int; end: Int }
  interface Notice { kind: string; partition: number | null; message: string }
  interface Records {
    records: LogRecord[]; scanned: { records: Int; bytes: Int; partitions: Range[] }; complete: boolean;
    next: string | null; tail: string | null; notices: Notice[]; retryAfterMs: number;
  }
  interface Produced extends TopicPartition { offset: Int }

  type ChartKey = string | null;
  type ChartPoint = [time: Int, value: number];
  interface ChartTopic {
    topic: string; windowed: boolean; records: Int; skipped: Int; offsetsLeft: Int; notices: string[];
    lines: { key: ChartKey; values: Int; lateUpdates: Int; points: ChartPoint[] }[];
  }
  interface Chart {
    complete: boolean; member: string | null; members: string[]; chosen: ChartKey[];
    keys: { key: ChartKey; records: MaybeInt }[]; moreKeys: boolean; topics: ChartTopic[];
  }

  interface SchemaSummary { subject: string; version: number; id: number; guid: string | null; schemaType: string }
  interface Schemas { subjects: SchemaSummary[]; complete: boolean }
  interface Subject { compatibility: string | null; versions: number[] }
  interface Schema extends SchemaSummary {
    schema: string; references: { name: string; subject: string; version: number }[];
  }

  type Session = string | null | { hex: string };
  interface LetterCounts { total: Int; pending: Int; redriven: Int; discarded: Int }
  interface LetterTopic extends LetterCounts { topic: string; complete: boolean; error: string | null }
  interface Reason extends LetterCounts {
    reason: string; errors: { errorClass: string | null; count: Int; errorMessage: string | null }[];
    messages: (LetterCounts & { errorMessage: string })[];
  }
  interface Letter {
    partition: number; offset: Int; session: Session; reason: string; attempts: MaybeInt; errorClass: string | null;
    errorMessage: string | null; redriveCount: number; valueOmitted: boolean; state: string; origin: string;
    timestamp: MaybeInt; sourceTopic: string | null; sourcePartition: number | null; sourceOffset: MaybeInt;
    value: Field | null;
  }
  interface Letters extends LetterTopic { reasons: Reason[]; letters: Letter[]; next: string | null }
  interface Redrive {
    redriven: Int; already: Int; held: Int; executed: boolean; complete: boolean; warnings: string[];
    targets: { topic: string; records: Int }[];
    heldLetters: { partition: number; offset: Int; session: Session; why: string }[];
  }
  interface Discard { discarded: Int; sessions: Int; held: Int; kept: Int; executed: boolean; warnings: string[] }

  interface App {
    application: string; kind: "pipeline" | "sessions"; state: string; running: boolean; error: string | null;
    live: boolean; instances: number; inputTopics: string[]; stores: string[]; lanes: string[]; lag: MaybeInt;
    dropped: MaybeInt; outputTopics: string[]; progress: { offsets: MaybeInt; partitions: number; sampledAt: Int };
  }
  interface Apps { applications: App[]; errors: string[] }
  interface Coverage {
    live: boolean; partial: boolean; ageMs: MaybeInt; note: string | null;
    instances: { id: string; address: string | null; local: boolean; live: boolean; error: string | null }[];
  }
  interface AboutApp { application: string; coverage: Coverage }

  interface Operator {
    name: string; kind: string; subTopology: number | null; children: string[]; topics: string[]; stores: string[];
    readStores: string[]; recordsIn: MaybeInt; recordsOut: MaybeInt; dropped: MaybeInt;
    drops: Record<string, Int> | null; lag: MaybeInt; lagMs: MaybeInt;
  }
  interface SubTopology { id: number; tasks: number | null; busyShare: number | null; lag: MaybeInt }
  interface InputPartition {
    partition: number; task: string | null; position: MaybeInt; end: MaybeInt; lag: MaybeInt; lagMs: MaybeInt;
  }
  interface AppTopic {
    name: string; kind: string; lag: MaybeInt; lagMs: MaybeInt; partitionsTotal: number; partitions: InputPartition[];
  }
  interface Task {
    task: string; instance: string | null; thread: number | null; processed: MaybeInt; busyShare: number | null;
    lag: MaybeInt; eventTime: MaybeInt;
  }
  interface Topology extends AboutApp {
    state: string; error: string | null; sampledAt: Int; rebalances: MaybeInt; producerErrors: MaybeInt;
    subTopologies: SubTopology[]; nodes: Operator[]; topics: AppTopic[]; stores: Store[]; tasksTotal: number;
    lanes: { name: string; group: string; subTopology: number; deadLetterTopic: string | null; workers: number | null;
      workersBusy: number | null }[];
    tasks: Task[]; bottleneck: { subTopology: number; task: string | null; text: string } | null; problems: string[];
  }

  interface Advance extends TopicPartition { offset: Int; timestamp: Int }
  interface OperatorTime {
    operator: string; kind: string; task: string; operatorTime: MaybeInt; windowStart: MaybeInt; windowEnd: MaybeInt;
    graceMs: MaybeInt; closesAt: MaybeInt; withholdsResults: boolean; reason: string; held: boolean;
    heldBy: TopicPartition | null; idleMs: MaybeInt; lateRecords: MaybeInt; latenessMaxMs: MaybeInt;
    advancedBy: Advance | null; text: string;
  }
  interface TaskTime {
    task: string; eventTime: MaybeInt; heldRecords: MaybeInt; waitingMs: MaybeInt; idleMs: MaybeInt;
    waitsFor: TopicPartition | null; text: string | null;
  }
  interface Time extends AboutApp {
    operatorsTotal: number; operators: OperatorTime[]; tasksTotal: number; tasks: TaskTime[];
  }

  interface Store {
    name: string; kind: string; keyType: string | null; valueType: string | null; changelogTopic: string | null;
    partitions: number | null; ready: boolean; retentionMs: MaybeInt; entries: MaybeInt; memoryBytes: MaybeInt;
    owners: { instance: string; address: string | null; local: boolean; partitions: number[] }[];
    restoring: { partition: number; instance: string; position: MaybeInt; end: MaybeInt; standby: boolean }[];
  }
  interface Memory { instance: string; maxBytes: Int; usedBytes: Record<string, MaybeInt> }
  interface Stores extends AboutApp { stores: Store[]; memory: Memory[] }
  interface Row {
    key: string; value: string | null; truncated: boolean; timestamp: MaybeInt; start?: MaybeInt; end?: MaybeInt;
  }
  interface Rows extends AboutApp {
    source: string; instance: string | null; complete: boolean; rows: Row[];
    next: Record<string, string | number> | null;
  }

  interface Unfinished extends TopicPartition {
    offset: Int; session: string | null; state: string; ageMs: MaybeInt; failures: number; behind: number;
    cause: string | null; retryInMs: MaybeInt; text: string;
  }
  interface SessionPartition extends TopicPartition {
    committed: MaybeInt; end: MaybeInt; lag: MaybeInt; unfinished: MaybeInt; paused: string | null;
    blocker: Unfinished | null;
  }
  interface SessionGroup {
    group: string; deadLetterTopic: string | null; state: string; failure: string | null; live: boolean;
    ageMs: MaybeInt; workers: number | null; workersBusy: number | null; sessions: MaybeInt;
    sessionsRetrying: MaybeInt; handled: MaybeInt; failures: MaybeInt; deadLetters: MaybeInt; problems: string[];
    partitionsTotal: number; partitions: SessionPartition[]; stuck: Unfinished[];
    waiting: (TopicPartition & { ageMs: MaybeInt; cause: string })[];
    quarantined: (TopicPartition & { session: string; head: string; records: MaybeInt })[];
    unseen: (TopicPartition & { committed: MaybeInt; end: MaybeInt; lag: MaybeInt })[];
  }
  interface Sessions extends AboutApp { groups: SessionGroup[] }
}
