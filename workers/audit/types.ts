import type { Client } from '@temporalio/client';

type HistoryPage = Awaited<ReturnType<Client['workflowService']['getWorkflowExecutionHistory']>>;
export type HistoryEvent = NonNullable<NonNullable<HistoryPage['history']>['events']>[number];

export interface Run {
  workflowId: string;
  runId: string;
  type: string;
  startMs: number;
  isOpen: boolean;
  /** The search attribute `HoldfastWorkload`, if it is in the run's namespace. */
  owner?: string;
}

export interface RunSelection {
  query: string;
  /** Narrows the result of the query. */
  includes(run: Run): boolean;
  /** Reduces each hook that has succeeded to one entry. */
  isSummary?: boolean;
  /** Keeps only the entries about this pod. */
  pod?: string;
}

export interface AuditRange {
  /** Inclusive. */
  sinceMs?: number;
  /** Exclusive. */
  untilMs?: number;
  /** Only entries with a later position. */
  after?: string;
}
