/** What an audit returns. */

export type EntryType = 'Start' | 'Note' | 'Command' | 'Stop' | 'Cancel' | 'Terminate' | 'Reset' | 'Failure' | 'End';

/** What one event says. */
export interface Fact {
  type: EntryType;
  message: string;
  /** The facts that were known when the run started. */
  details?: string[];
  /** The identity that a client of Temporal gave itself. Nothing verifies it. */
  client?: string;
  /** For a `Stop`: when the server stopped, why, who asked for it, and how many players it had. */
  stop?: Record<string, string | number | boolean>;
}

/** An item of `holdfast audit -o json`. No text has a control character. */
export interface AuditEntry extends Fact {
  time: string;
  namespace: string;
  kind: string;
  name: string;
  workflowId: string;
  runId: string;
  eventId: number;
  /** Unique, and sorts in order of time. */
  position: string;
}

export interface Retention {
  periodMs: number;
  /** Later than the period says, if a trial's volume has run short. */
  sinceMs: number;
}

/** The JSON in a Command's `status.page`. */
export interface AuditPage {
  entries: AuditEntry[];
  /** The `after` of the next page. Absent on the last. A page that has one may be empty. */
  next?: string;
  retention?: Retention;
}
