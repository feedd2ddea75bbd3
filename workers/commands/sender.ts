/**
 * Sends a Command to a workflow at most once. Temporal deduplicates updates by ID only within a run, so the run is stored
 * in the Command's status before it gets the update. A later attempt asks that run first, even if it has closed.
 */
import { UserFacingError } from '../../core/errors.ts';
import { describeWrongRevision } from '../../core/rollout/command-rejections.ts';
import type { Command, CommandStatus, Delivery } from '../../crds/command.ts';
import type { OpenRun, Runs } from './runs.ts';

export interface StoredCommand {
  readonly current: Command;
  readonly targetUid: string | undefined;
  /** Merges into the status. @throws ApiError if the Command has changed since it was read. */
  writeStatus(status: CommandStatus): Promise<void>;
  isExpired(): boolean;
}

/** The Command expired, and the workflow has not accepted it. */
export class ExpiredError extends Error {}

export class Sender {
  readonly #runs: Runs;
  readonly #command: StoredCommand;

  constructor(runs: Runs, command: StoredCommand) {
    this.#runs = runs;
    this.#command = command;
  }

  storedRun(workflowId: string): Delivery | undefined {
    return this.#command.current.status?.deliveries?.find((each) => each.workflowId === workflowId);
  }

  /**
   * Returns the workflow's response, or undefined if it is not running.
   * @throws UserFacingError if the command is rejected, ExpiredError, RunGoneError, or an error that another attempt may not meet.
   */
  async send<Result>(workflowId: string, input: object): Promise<Result | undefined> {
    const { metadata, spec } = this.#command.current;
    const updateId = metadata.uid ?? '';
    const stored = this.storedRun(workflowId);
    // In this order: once another run is open, the stored one can no longer accept the update.
    const open = await this.#findOpen(workflowId);
    const earlier = stored && (await this.#runs.findResult(stored, updateId));
    if (earlier !== undefined) return earlier as Result;
    if (open === undefined || (stored && stored.firstRunId !== open.firstRunId)) return undefined;
    if (stored?.runId !== open.runId) await this.#store(open);
    if (this.#command.isExpired()) throw new ExpiredError();
    const result = await this.#runs.update(open, updateId, spec.verb, input);
    if (result === undefined) throw new Error(`the run of ${workflowId} closed during the delivery`);
    return result as Result;
  }

  /** @throws UserFacingError unless a rollout to `revision` is open. */
  async requireRevision(rolloutId: string, revision: string): Promise<void> {
    const open = await this.#findOpen(rolloutId);
    if (open?.memo.toRevision !== revision) throw wrongRevision(revision, open);
  }

  /** The rollout of a deleted workload with the same name may still be open. */
  async #findOpen(workflowId: string): Promise<OpenRun | undefined> {
    const open = await this.#runs.findOpen(workflowId);
    const { uid } = open?.memo ?? {};
    return uid === undefined || uid === this.#command.targetUid ? open : undefined;
  }

  async #store(open: OpenRun): Promise<void> {
    const { memo, ...run } = open;
    const { spec, status } = this.#command.current;
    const revision = memo.toRevision;
    if (revision && spec.revision && revision !== spec.revision) throw wrongRevision(spec.revision, open);
    const others = status?.deliveries?.filter(({ workflowId }) => workflowId !== run.workflowId) ?? [];
    await this.#command.writeStatus({ phase: 'Pending', deliveries: [...others, run], revision });
  }
}

const wrongRevision = (revision: string, open: OpenRun | undefined): UserFacingError =>
  new UserFacingError(describeWrongRevision(revision, open?.memo.toRevision));
