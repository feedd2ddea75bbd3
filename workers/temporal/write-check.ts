/**
 * Proves that Temporal stores work. A database that is full or read-only still answers every read.
 *
 * The check appends a signal to a history, as a reconcile request does: a full database may still overwrite a row. The
 * workflow has no code, because no worker polls its queue. All replicas share its run, which ends by a timeout and is then
 * deleted, so nothing grows, and a version that does not know it has nothing to clean up.
 */
import { type Client, type Connection, isGrpcServiceError } from '@temporalio/client';
import proto from '@temporalio/proto';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { WRITE_CHECK_QUEUE } from '../../workflows/queues.ts';
import { isTransientTemporalError } from './connection.ts';
import { DatabaseError, explainMissingNamespace, GRPC, grpcErrorOf } from './errors.ts';
import { pingFrontend, withFewRetries } from './ping.ts';

const WRITE_CHECK_WORKFLOW_ID = 'holdfast/write-check';

/** Generous, because the write waits behind the workflows of a busy server. */
const TIMEOUT_MS = 15_000;
/** Temporal hides most errors of its database behind the first two. */
const FAILURE_CODES: ReadonlySet<number> = new Set([
  GRPC.unknown,
  GRPC.internal,
  GRPC.unavailable,
  GRPC.deadlineExceeded,
]);

const { api } = proto.temporal;

/** Temporal reports Cassandra's disk limit with the code of a rate limit. Only the details tell them apart. */
function isStorageLimit(error: unknown): boolean {
  if (!isGrpcServiceError(error) || error.code !== GRPC.resourceExhausted) return false;
  const [status] = error.metadata.get('grpc-status-details-bin');
  if (!Buffer.isBuffer(status)) return false;
  return proto.google.rpc.Status.decode(status).details.some(
    ({ type_url: type, value }) =>
      type?.endsWith('/temporal.api.errordetails.v1.ResourceExhaustedFailure') &&
      api.errordetails.v1.ResourceExhaustedFailure.decode(value ?? new Uint8Array()).cause ===
        api.enums.v1.ResourceExhaustedCause.RESOURCE_EXHAUSTED_CAUSE_PERSISTENCE_STORAGE_LIMIT,
  );
}

export class WriteCheck {
  readonly #client: Client;
  readonly #connection: Connection;
  #runId: string | undefined;

  constructor({ client, connection }: { client: Client; connection: Connection }) {
    this.#client = client;
    this.#connection = connection;
  }

  /** @throws DatabaseError if Temporal answers but does not store the write, else the client's error. */
  async run(): Promise<void> {
    try {
      const runId = await this.#withTimeout(() => this.#signal());
      if (this.#runId !== undefined && this.#runId !== runId) void this.#delete(this.#runId);
      this.#runId = runId;
    } catch (cause) {
      const error = grpcErrorOf(cause);
      if (isStorageLimit(error)) throw new DatabaseError('Temporal is running, but its database is full', cause);
      // A server that limits the request rate is busy, not down.
      if (error?.code === GRPC.resourceExhausted) return;
      if (error === undefined) throw explainMissingNamespace(cause);
      if (!FAILURE_CODES.has(error.code))
        throw new UserFacingError(`Temporal rejects writes: ${formatErrorLine(error)}`, {
          cause,
          isTransient: isTransientTemporalError(cause),
        });
      // A lost connection has the same codes.
      await pingFrontend(this.#connection);
      const message = 'Temporal is running, but its database does not store writes: it may be full or read-only';
      throw new DatabaseError(message, cause);
    }
  }

  async #signal(): Promise<string> {
    const { signaledRunId } = await this.#client.workflow.signalWithStart('writeCheck', {
      workflowId: WRITE_CHECK_WORKFLOW_ID,
      taskQueue: WRITE_CHECK_QUEUE,
      signal: 'check',
      workflowRunTimeout: '10 minutes',
      staticSummary: 'Shows that the database stores writes. It has no worker, and is meant to time out',
    });
    return signaledRunId;
  }

  /** Another replica may have been first. If the call fails for another reason, retention deletes the run. */
  async #delete(runId: string): Promise<void> {
    const { namespace } = this.#client.options;
    const request = { namespace, workflowExecution: { workflowId: WRITE_CHECK_WORKFLOW_ID, runId } };
    await this.#withTimeout(() => this.#connection.workflowService.deleteWorkflowExecution(request)).catch(() => {});
  }

  #withTimeout<T>(call: () => Promise<T>): Promise<T> {
    return this.#connection.withDeadline(Date.now() + TIMEOUT_MS, () => withFewRetries(call));
  }
}
