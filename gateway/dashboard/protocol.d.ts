// Generated from protocol/: the replies and filters, with the fields that the scripts name.
// To write it again: TEST_REWRITES=1 ctest --preset dev -R gateway.dashboard_types

export interface ActorLoad {
  name: string; kind: string; node: string; busy: number; mailbox: number; waiting_ms: number; failures: number;
  note: string;
}
export interface AwaitedActor { name: string; node: string; state: string; verdict: string; }
export interface AwaitedBatch { id: string; state: string; }
export interface BatchList { batches: Array<BatchStatus>; next: string; omitted: Array<string>; }
export interface BatchStart {
  state: string; time: string | null; deadline: string | null; running_max: number; awaited_count: number;
  awaited: Array<AwaitedBatch>;
}
export interface BatchStatus {
  id: string; to: string; message: string; size: number; replied: number; failed: number; running: number;
  is_closed: boolean; is_cancelled: boolean; failure: string; created: string; expires: string | null;
  is_paused: boolean; progress_done: number; progress_total: number; failures: Array<JobFailures>;
  start: BatchStart | null; is_cut_short: boolean; is_accepted: boolean; is_followed: boolean;
}
export interface BlockedBatch { id: string; to: string; jobs: number; cause: string; why: string; }
export interface BlockedBatches { batches: Array<BlockedBatch>; next: string; unknown: Array<string>; }
export interface Condition { code: string; since_ms: number; text: string; }
export interface CountsGap { code: string; text: string; }
export interface DeliveryRow {
  to: string; count: number; message: string; age_ms: number; failures: number; failure: string; running: number;
}
export interface DescribeReply { where: NameRow; kind: KindRow; }
export interface EndedJobs {
  jobs: Array<JobStatus>; next: string; failures: Array<JobFailures>; unknown: Array<string>; omitted: Array<string>;
}
export interface EventRow {
  node: string; id: number; what: string; actor: string; kind: string; message: string; sender: string; text: string;
  count: number; first_unix_ms: number; last_unix_ms: number; job: string;
}
export interface EventsReply { events: Array<EventRow>; next: string; unanswered: Array<string>; }
export interface FailedJobsSteered {
  next: string; total: number; seen: number; matched: number; changed: number; unknown: Array<string>; skipped: string;
}
export interface FailureGroup {
  receiver: string; message: string; text: string; example: string; count: number; id: string; job: string;
  nodes: Array<NodeFailures>;
}
export interface FieldSchema { name: string; type: string; }
export interface HealthCause { state: string; text: string; work: string; job: string; site: string; }
export interface HistoryPoint {
  unix_ms: number; messages_per_second: number; failures_per_second: number; lost_per_second: number; busy: number;
  commit_ms: number; actors: number;
}
export interface HistoryReply { points: Array<HistoryPoint>; unanswered: Array<string>; }
export interface Job {
  number: number; type: number; body: string; place: number; attempt: number; key: string; timeout_ms: number;
  id: string;
}
export interface JobAttempt {
  number: number; outcome: string; node: string; began: string | null; ended: string; why: string; output: string;
  is_before_retry: boolean; due: string | null; is_run_by_operator: boolean;
}
export interface JobFailures {
  to: string; message: string; text: string; example: string; job: string; attempts: number; jobs: number;
  nodes: Array<NodeFailures>; last: string;
}
export interface JobOutput {
  parts: Array<OutputPart>; next: string; state: string; note: string; unanswered: Array<string>;
}
export interface JobStatus {
  id: string; state: string; to: string; message: string; key: string; attempt: number; attempts_max: number;
  node: string; began: string | null; ended: string | null; next_time: string | null; done: number; total: number;
  is_cancelled: boolean; reason: string; why: string; code: number; attempts: Array<JobAttempt>;
  omitted_attempts: number; input: string; is_input_cut: boolean; reply: string; checkpoint_bytes: number;
}
export interface KindLoad {
  kind: string; actors: number; messages_per_second: number; busy: number; p99_ms: number; failures_per_second: number;
  lost_per_second: number;
}
export interface KindRow { kind: string; messages: Array<MessageRow>; structs: Array<StructSchema>; }
export interface ListReply { names: Array<NameRow>; next: string; total: number; unanswered: Array<string>; }
export interface LostNode { name: string; address: string; since: string; }
export interface MemberRow {
  name: string; state: string; address: string; actors: number; messages_per_second: number; mailbox_messages: number;
  uptime_ms: number; conditions: Array<Condition>; version: string; labels: Array<string>; workers: number;
  weight: number;
}
export interface MessageRow { name: string; reply: string; once: string; }
export interface NameRow { name: string; kind: string; node: string; actor: number; state: string; }
export interface NodeFailures { node: string; count: number; }
export interface OutputPart { attempt: number; node: string; is_first: boolean; text: string; gap: string; }
export interface PastEnd { reason: string; text: string; ago_ms: number; }
export interface PendingWork { deliveries: Array<DeliveryRow>; reminders: Array<ReminderRow>; }
export interface PoolRule {
  pool: string; paused_since: string | null; running_jobs_max: number | null; jobs_per_second: number | null;
}
export interface PoolSteered { before: PoolRule; after: PoolRule; unanswered: Array<string>; }
export interface ReasonCount { reason: string; count: number; }
export interface ReceiverLoad {
  receiver: string; is_pool: boolean; waiting: number; running: number; failing: number; oldest_ms: number;
  outcomes: Array<ReasonCount>; paused: number; rule: PoolRule | null; scheduled: number; blocked: number;
  failed: number; workers: number; busy_workers: number; typical_ms: number; health: string; causes: Array<HealthCause>;
}
export interface ReminderRow {
  message: string; key: string; time: string; failures: number; failure: string; schedule: string; last_outcome: string;
  last_why: string; last_ago_ms: number;
}
export interface RunStage {
  id: string; to: string; state: string; size: number; replied: number; failed: number; why: string;
  is_expired: boolean;
}
export interface RunStages {
  batch: string; count: number; open: number; failed: number; is_partial: boolean; stages: Array<RunStage>;
}
export interface RunningJob {
  id: string; receiver: string; sender: string; message: string; key: string; node: string; attempt: number;
  running_ms: number; done: number; total: number; quiet_ms: number; is_stopping: boolean; job: string; worker: string;
}
export interface RunningJobsReply {
  jobs: Array<RunningJob>; total: number; unanswered: Array<string>; awaiting: Array<string>;
}
export interface ScheduleCheck { name: string; trouble: string; why: string; batch: string; runs: Array<RunStages>; }
export interface ScheduleList {
  schedules: Array<ScheduleStatus>; next: string; unknown: Array<string>; checks: Array<ScheduleCheck>;
}
export interface ScheduleOptions {
  attempts: number; timeout: string; priority: number; key: string; running_max: number; overlaps: boolean;
}
export interface ScheduleRun {
  due: string; outcome: string; batch: string; why: string; ended: string | null; is_run_by_operator: boolean;
}
export interface ScheduleStatus {
  name: string; to: string; message: string; cron: string; zone: string; options: ScheduleOptions; size: number;
  is_paused: boolean; next_time: string | null; runs: Array<ScheduleRun>; skipped: number; created: string;
}
export interface StateReply { fields: string; cut_fields: Array<string>; pending: PendingWork; }
export interface StateRow { name: string; changes: number; bytes: number; fields: string; }
export interface StatesReply { states: Array<StateRow>; next: string; }
export interface StatusReply {
  cluster: string; node: string; members: Array<MemberRow>; names: string; unanswered: Array<string>;
  lost: Array<LostNode>;
}
export interface StructSchema { name: string; fields: Array<FieldSchema>; is_variant: boolean; }
export interface TopReply {
  kinds: Array<KindLoad>; actors: Array<ActorLoad>; commit_ms: number; unanswered: Array<string>;
}
export interface TreeReply { names: Array<TreeRow>; unanswered: Array<string>; }
export interface TreeRow { name: string; wanted: string; state: string; node: string; since_ms: number; why: string; }
export interface WhyReply {
  where: NameRow; state: string; verdict: string; type: string; mailbox_messages: number; mailbox_messages_max: number;
  workers: number; last_end: PastEnd | null; store_problem: string; deliveries: Array<DeliveryRow>;
  conditions: Array<Condition>; reminders: Array<ReminderRow>; chain: Array<AwaitedActor>; work: ReceiverLoad | null;
  running_jobs: Array<RunningJob>; unknown: Array<string>;
}
export interface WorkChanged {
  matched: number; changed: number; examples: Array<WorkRow>; unanswered: Array<string>; unknown: Array<string>;
  batches: Array<string>; jobs: number; deliveries: number; reminders: number; schedules: number;
  schedule_ids: Array<string>; later_stages: Array<BlockedBatch>;
}
export interface WorkDetails {
  row: WorkRow; body: string; job: JobStatus | null; reply: string; runs: Array<JobAttempt>;
}
export interface WorkFilter {
  ids?: Array<string>; kind?: string; receiver?: string; sender?: string; key?: string; message?: string;
  failure?: string; waiting?: boolean; running?: boolean; failing?: boolean; overdue?: boolean; older_ms?: number;
  running_ms?: number; quiet_ms?: number; batch?: string; node?: string; newer_ms?: number; state?: string;
  since?: string | null; until?: string | null;
}
export interface WorkLoadReply {
  receivers: Array<ReceiverLoad>; unanswered: Array<string>; age_ms: number; partial: Array<CountsGap>;
  missing_index: string;
}
export interface WorkPage {
  rows: Array<WorkRow>; next: string; total: number; receivers: Array<WorkTotal>; failures: Array<FailureGroup>;
  longest: Array<WorkRow>; unanswered: Array<string>; unknown: Array<string>; rules: Array<PoolRule>;
  is_partial: boolean; has_true_totals: boolean; age_ms: number; partial: Array<CountsGap>; missing_index: string;
}
export interface WorkRow {
  id: string; kind: string; state: string; sender: string; receiver: string; message: string; key: string;
  priority: number; age_ms: number; attempts: number; attempts_max: number; timeout_ms: number; failures: number;
  failure: string; next_ms: number; is_overdue: boolean; is_cancelled: boolean; schedule: string; node: string;
  running_ms: number; done: number; total: number; quiet_ms: number; job: string; failed_on: string;
  last_outcome: string; last_why: string; last_ago_ms: number; is_batch_paused: boolean; worker: string;
}
export interface WorkTotal {
  receiver: string; kind: string; waiting: number; running: number; failing: number; overdue: number; oldest_ms: number;
  paused: number; scheduled: number; blocked: number; failed: number;
}
export interface Replies {
  CancelWork: WorkChanged; Describe: DescribeReply; Events: EventsReply; History: HistoryReply; List: ListReply;
  ListBatches: BatchList; ListBlockedBatches: BlockedBatches; ListEndedJobs: EndedJobs; ListSchedules: ScheduleList;
  ListWork: WorkPage; OutlineWork: WorkDetails; ReadOutput: JobOutput; ReadState: StateReply; RemoveNode: LostNode;
  RetryWork: WorkChanged; RunningJobs: RunningJobsReply; ShowWork: WorkDetails; States: StatesReply;
  Status: StatusReply; SteerFailedJobs: FailedJobsSteered; SteerPool: PoolSteered; Top: TopReply; Tree: TreeReply;
  Why: WhyReply; Work: Job; WorkLoad: WorkLoadReply;
}
