// The fields of node/control_protocol.hpp, watch_protocol.hpp, work_protocol.hpp and batch_protocol.hpp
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
  sender: string; text: string; count: number; first_unix_ms: number; last_unix_ms: number;
}
export interface HistoryPoint {
  unix_ms: number; messages_per_second: number; failures_per_second: number;
  lost_per_second: number; commit_ms: number;
}
export interface ReceiverLoad {
  receiver: string; is_pool: boolean; waiting: number; running: number; failing: number;
  oldest_ms: number; failed_attempts: number; outcomes: { reason: string; count: number }[];
}
interface WorkFacts {
  id: string; receiver: string; sender: string; message: string; key: string;
  node: string; running_ms: number; done: number; total: number; quiet_ms: number;
}
export interface RunningJob extends WorkFacts { attempt: number; is_stopping: boolean }
export interface WorkRow extends WorkFacts {
  kind: string; state: string; priority: number; age_ms: number; attempts: number;
  attempts_max: number; timeout_ms: number; failure: string; next_ms: number; schedule: string;
  is_overdue: boolean; is_cancelled: boolean;
}
export interface FailureGroup {
  receiver: string; message: string; text: string; example: string; count: number;
}
export interface WorkFilter {
  ids?: string[]; kind?: string; receiver?: string; sender?: string; key?: string; message?: string;
  failure?: string; waiting?: boolean; running?: boolean; failing?: boolean; overdue?: boolean;
  older_ms?: number; quiet_ms?: number;
}
export interface BatchStatus {
  id: string; to: string; message: string; size: number; replied: number; failed: number;
  is_closed: boolean; is_cancelled: boolean; failure: string; created: string; expires: string | null;
}
interface Gaps { unanswered: string[]; unknown: string[] }
interface WorkChange extends Gaps { matched: number; changed: number; examples: WorkRow[]; batches: string[] }
export interface WhyReply {
  where: NameRow; state: string; verdict: string; type: string; store_problem: string;
  mailbox_messages: number; mailbox_messages_max: number;
  last_end: { reason: string; text: string; ago_ms: number } | null;
  chain: { name: string; node: string; state: string; verdict: string }[];
  deliveries: { to: string; count: number; message: string; age_ms: number; failure: string }[];
  reminders: { message: string; key: string; time: string; schedule: string; failure: string }[];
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
  WorkLoad: { receivers: ReceiverLoad[]; unanswered: string[] };
  RunningJobs: { jobs: RunningJob[]; total: number; unanswered: string[] };
  ListWork: Gaps & {
    rows: WorkRow[]; next: string; total: number; receivers: { receiver: string; kind: string }[];
    failures: FailureGroup[];
  };
  ListBatches: { batches: BatchStatus[]; next: string };
  ShowWork: { body: string };
  RetryWork: WorkChange;
  CancelWork: WorkChange;
}
