/**
 * Runs activities that store a checkpoint in Temporal before they write (docs/adr/0006). The SDK's heartbeats are
 * throttled and unacknowledged, so they cannot serve as checkpoints. These activities therefore heartbeat and complete
 * through the client, as asynchronously completed activities.
 */
import { CompleteAsyncError, Context } from '@temporalio/activity';
import type { Logger } from './ports.ts';

/** Implemented by the SDK's `AsyncCompletionClient`. `heartbeat` throws if the activity is canceled or has timed out. */
export interface CompletionClient {
  heartbeat(taskToken: Uint8Array, details?: unknown): Promise<void>;
  complete(taskToken: Uint8Array, result: unknown): Promise<void>;
  withDeadline<T>(deadline: number, call: () => Promise<T>): Promise<T>;
}

export interface CheckpointedAttempt<Checkpoint> {
  /** Aborted when the activity is canceled, a heartbeat fails or the process shuts down. It must then return soon. */
  signal: AbortSignal;
  /**
   * Resolves once Temporal has stored the checkpoint and confirmed that the activity may continue. Later heartbeats repeat
   * it. @throws the signal's reason.
   */
  save(checkpoint: Checkpoint): Promise<void>;
  /** Sends a heartbeat to learn of a cancellation, unless one is pending. */
  heartbeat(): void;
}

/** The longest time between two heartbeats, and so the delay of a cancellation from another process while no wave runs. */
const KEEP_ALIVE_MS = 4_000;
/** With `KEEP_ALIVE_MS`, this adds up to the heartbeat timeout of 10 s. */
const HEARTBEAT_DEADLINE_MS = 6_000;
const COMPLETE_DEADLINE_MS = 7_000;

interface Running {
  runId: string | undefined;
  attempt: { abort(): void };
  done: Promise<void>;
}

export class CheckpointedActivities {
  readonly #client: CompletionClient;
  readonly #log: Logger;
  readonly #running = new Set<Running>();
  #isStopped = false;

  constructor(client: CompletionClient, log: Logger) {
    this.#client = client;
    this.#log = log;
  }

  /** Call as the whole body of an activity. If `work` throws, the activity times out with its last checkpoint. */
  run<Checkpoint, Result>(work: (attempt: CheckpointedAttempt<Checkpoint>) => Promise<Result>): Promise<Result> {
    const { taskToken, workflowExecution } = Context.current().info;
    this.start(taskToken, workflowExecution?.runId, work);
    return Promise.reject(new CompleteAsyncError());
  }

  /** `run` without the activity context. */
  start<Checkpoint>(
    taskToken: Uint8Array,
    runId: string | undefined,
    work: (attempt: CheckpointedAttempt<Checkpoint>) => Promise<unknown>,
  ): void {
    const client = this.#client;
    const call = (ms: number, send: () => Promise<void>): Promise<void> => client.withDeadline(Date.now() + ms, send);
    const attempt = new Heartbeats<Checkpoint>((details) =>
      call(HEARTBEAT_DEADLINE_MS, () => client.heartbeat(taskToken, details)),
    );
    if (this.#isStopped) attempt.abort();
    const done = work(attempt)
      .finally(() => attempt.close())
      .then((result) => call(COMPLETE_DEADLINE_MS, () => client.complete(taskToken, result)))
      .catch((err: unknown) => this.#log.warn({ err, runId }, 'failed to complete an activity; it will time out'))
      .finally(() => this.#running.delete(entry));
    const entry = { runId, attempt, done };
    this.#running.add(entry);
  }

  /** Ends the activities of a workflow run that are in this process, without waiting for their next heartbeat. */
  interrupt(runId: string): void {
    for (const each of this.#running) if (each.runId === runId) each.attempt.abort();
  }

  /** Resolves when the activities have finished their in-flight writes and sent their results. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { attempt } of this.#running) attempt.abort();
    while (this.#running.size > 0) await Promise.all([...this.#running].map(({ done }) => done));
  }
}

/** Sends one heartbeat at a time, because each replaces the stored checkpoint. */
class Heartbeats<Checkpoint> implements CheckpointedAttempt<Checkpoint> {
  readonly #send: (checkpoint: Checkpoint | undefined) => Promise<void>;
  readonly #aborted = new AbortController();
  readonly #keepAlive = setTimeout(() => this.heartbeat(), KEEP_ALIVE_MS);
  #checkpoint: Checkpoint | undefined;
  #last: Promise<void> = Promise.resolve();
  #pending = 0;
  #isClosed = false;
  readonly signal = this.#aborted.signal;

  constructor(send: (checkpoint: Checkpoint | undefined) => Promise<void>) {
    this.#send = send;
  }

  async save(checkpoint: Checkpoint): Promise<void> {
    this.signal.throwIfAborted();
    this.#checkpoint = checkpoint;
    await this.#heartbeat();
    this.signal.throwIfAborted();
  }

  heartbeat(): void {
    if (this.#pending === 0) void this.#heartbeat();
  }

  abort(): void {
    this.#aborted.abort();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#keepAlive);
  }

  /**
   * Any failure ends the attempt, because that heartbeat could still arrive after a later one. Heartbeats continue
   * while in-flight writes finish.
   */
  #heartbeat(): Promise<void> {
    this.#pending += 1;
    this.#last = this.#last.then(async () => {
      if (this.#isClosed) return;
      await this.#send(this.#checkpoint).catch(() => this.abort());
      this.#pending -= 1;
      if (!this.#isClosed) this.#keepAlive.refresh();
    });
    return this.#last;
  }
}
