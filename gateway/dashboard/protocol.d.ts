// The fields of protocol/control_protocol.hpp, watch_protocol.hpp, work_protocol.hpp and batch_protocol.hpp
// that the page shows.

export interface Condition { code: string; since_ms: number; text: string }
export interface MemberRow {
  name: string; state: string; address: string; version: string; conditions: Condition[];
  actors: number; messages_per_second: number; mailbox_messages: number; uptime_ms: number;
}
export interface NameRow { name: string; kind: string; node: string; state: string }
export interface TreeRow { name: string; state: string; node: string; since_ms: number; why: string }
export interface FieldSchema { name: string; type: string }
export interface KindRow {
  messages: { name: string }[];
  structs: { name: string; fields: FieldSchema[]; is_variant: boolean }[];
}
export interface KindLoad {
  kind: string; actors: number; messages_per_second: number; busy: number; p99_ms: number;
  failures_per_second: number; lost_per_second: number;
}
export interface ActorLoad {
  name: string; kind: string; node: string; note: string;
  busy: number; mailbox: number; waiting_ms: number; failures: number;
}
export interface EventRow {
  node: string; id: number; what: string; actor: string; kind: string; message: string;
  sender: string; text: string; count: number; first_unix_ms: number; last_unix_ms: number; job: string;
}
export interface HistoryPoint {
  unix_ms: number; messages_per_second: number; failures_per_second: number;
  lost_per_second: number; commit_ms: number;
}
export interface PoolRule {
  pool: string; paused_since: string | null; running_jobs_max: number | null; jobs_per_second: number | null;
}
export interface ReceiverLoad {
  receiver: string; is_pool: boolean; waiting: number; running: number; failing: number;
  oldest_ms: number; failed_attempts: number; outcomes: { reason: string; count: number }[];
  paused: number; rule: PoolRule | null; scheduled: number; blocked: number; behind_failure: number; failed: number;
  oldest_waiting_ms: number; workers: number; busy_workers: number; typical_ms: number; quarantined: string[];
  health: string; causes: { state: string; text: string; work: string; job: string; site: string }[];
}
interface LastRun { last_outcome: string; last_why: string; last_ago_ms: number }
interface WorkFacts {
  id: string; receiver: string; sender: string; message: string; key: string;
  node: string; running_ms: number; done: number; total: number; quiet_ms: number; job: string; worker: string;
}
export interface RunningJob extends WorkFacts { attempt: number; is_stopping: boolean }
export interface WorkRow extends WorkFacts, LastRun {
  kind: string; state: string; priority: number; age_ms: number; attempts: number;
  attempts_max: number; timeout_ms: number; failure: string; next_ms: number; schedule: string;
  is_overdue: boolean; is_cancelled: boolean; failed_on: string; is_batch_paused: boolean;
}
export interface NodeFailures { node: string; count: number }
export interface FailureGroup {
  receiver: string; message: string; text: string; example: string; count: number;
  id: string; job: string; nodes: NodeFailures[];
}
export interface JobFailures {
  to: string; message: string; text: string; example: string; job: string; attempts: number; jobs: number;
  nodes: NodeFailures[]; last: string;
}
export interface JobAttempt {
  number: number; outcome: string; node: string; began: string | null; ended: string; why: string;
  output: string; is_before_retry: boolean; due?: string | null; is_run_by_operator?: boolean;
}
export interface JobStatus {
  id: string; state: string; to: string; attempt: number; node: string; began: string | null;
  ended: string | null; reason: string; why: string; attempts: JobAttempt[]; omitted_attempts: number;
  is_input_cut: boolean; checkpoint_bytes: number;
}
export interface EndedFilter {
  batch?: string; receiver?: string; sender?: string; key?: string; message?: string; state?: string;
  has_failures?: boolean; failure?: string; node?: string;
}
export interface WorkFilter {
  ids?: string[]; kind?: string; receiver?: string; sender?: string; key?: string; message?: string;
  failure?: string; waiting?: boolean; running?: boolean; failing?: boolean; overdue?: boolean;
  older_ms?: number; quiet_ms?: number; batch?: string; node?: string; newer_ms?: number;
}
export interface BatchStatus {
  id: string; to: string; message: string; size: number; replied: number; failed: number;
  is_cut_short?: boolean; is_accepted?: boolean;
  is_closed: boolean; is_cancelled: boolean; failure: string; created: string; expires: string | null;
  running: number; is_paused: boolean; progress_done: number; progress_total: number; failures: JobFailures[];
  start: BatchStart | null;
}
export interface AwaitedBatch { id: string; state: string }
export interface BatchStart {
  state: string; time: string | null; deadline: string | null; running_max: number;
  awaited_count: number; awaited: AwaitedBatch[];
}
export interface ScheduleRun {
  due: string; outcome: string; batch: string; why: string; ended: string | null; is_run_by_operator: boolean;
}
export interface RunStage { id: string; to: string; state: string; size: number; replied: number; failed: number; why: string; is_expired: boolean }
export interface RunStages { batch: string; count: number; open: number; failed: number; is_partial: boolean; stages: RunStage[] }
export interface ScheduleCheck { name: string; trouble: string; why: string; batch: string; runs: RunStages[] }
export interface OutputPart { attempt: number; node: string; is_first: boolean; text: string; gap: string }
export interface ScheduleStatus {
  name: string; to: string; message: string; cron: string; zone: string; options: { overlaps: boolean };
  size: number; is_paused: boolean; next_time: string | null; runs: ScheduleRun[]; skipped: number;
}
export interface WorkTotal { receiver: string; kind: string; running: number; scheduled: number; blocked: number }
interface Gaps { unanswered: string[]; unknown: string[] }
interface WorkChange extends Gaps {
  matched: number; changed: number; examples: WorkRow[]; batches: string[];
  jobs: number; deliveries: number; reminders: number; schedules: number; schedule_ids: string[];
}
interface WorkDetails { row: WorkRow; body: string; job: JobStatus | null; reply: string; runs: JobAttempt[] }
export interface WhyReply {
  where: NameRow; state: string; verdict: string; type: string; store_problem: string;
  mailbox_messages: number; mailbox_messages_max: number;
  last_end: { reason: string; text: string; ago_ms: number } | null;
  chain: { name: string; node: string; state: string; verdict: string }[];
  deliveries: { to: string; count: number; message: string; age_ms: number; failure: string }[];
  reminders: (LastRun & { message: string; key: string; time: string; schedule: string; failure: string })[];
  work: ReceiverLoad | null; running_jobs: RunningJob[]; unknown: string[];
}
export interface StatusReply {
  cluster: string; node: string; members: MemberRow[]; unanswered: string[];
}

export interface Replies {
  Status: StatusReply;
  History: { points: HistoryPoint[] };
  Top: { kinds: KindLoad[]; actors: ActorLoad[] };
  Events: { events: EventRow[] };
  Tree: { names: TreeRow[] };
  List: { names: NameRow[]; next: string };
  Why: WhyReply;
  Describe: { kind: KindRow };
  WorkLoad: {
    receivers: ReceiverLoad[]; unanswered: string[]; age_ms: number; partial: { code: string; text: string }[]; missing_index: string;
  };
  ListBlockedBatches: { batches: { id: string; to: string; cause: string; why: string }[] };
  SteerFailedJobs: { next: string; total: number; seen: number; matched: number; changed: number; unknown: string[] };
  RunningJobs: { jobs: RunningJob[]; total: number; unanswered: string[] };
  ListWork: Gaps & {
    rows: WorkRow[]; next: string; total: number; receivers: WorkTotal[];
    failures: FailureGroup[]; longest: WorkRow[]; rules: PoolRule[]; is_partial: boolean; has_true_totals: boolean;
  };
  ListEndedJobs: { jobs: JobStatus[]; next: string; failures: JobFailures[]; unknown: string[]; omitted: string[] };
  ListBatches: { batches: BatchStatus[]; next: string; omitted: string[] };
  ListSchedules: { schedules: ScheduleStatus[]; next: string; unknown: string[]; checks: ScheduleCheck[] };
  ReadOutput: { parts: OutputPart[]; next: string; note: string; unanswered: string[] };
  ShowWork: WorkDetails;
  OutlineWork: WorkDetails;
  SteerPool: { after: PoolRule; unanswered: string[] };
  RetryWork: WorkChange;
  CancelWork: WorkChange;
}
