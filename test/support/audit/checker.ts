/**
 * Replays the API server's audit log in commit order and reports controller writes that violate the invariants in
 * docs/write-protocol.md. The only controller output it trusts is the rollout progress in the status.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { AuditEvent, CommittedWrite } from './audit-log.ts';
import { orderWrites, readAuditLog } from './audit-log.ts';
import { HookHistory } from './hook-history.ts';
import {
  checkBudget,
  checkForceDelete,
  checkGateOpening,
  checkLifecycleHook,
  checkPartition,
  checkSurge,
  classifyDisruption,
  getNewRevision,
  type WriteContext,
} from './invariants.ts';
import { getMinReadySeconds, type Split } from './limits.ts';
import { NodeHistory } from './node-history.ts';
import { checkOnDelete } from './on-delete.ts';
import { owningWorkload, revisionOf } from './pod-predicates.ts';
import { type PodChange, PodReplay } from './pod-replay.ts';
import {
  checkBlockedByFailure,
  checkDrainedPod,
  checkHookNotRepeated,
  checkHookStartTime,
  checkPendingHook,
  checkStepProgress,
} from './post-update.ts';
import { findFirstRefusals } from './refused-creates.ts';
import type { SentCommand } from './sent-commands.ts';
import { readWorkloads, type WorkloadHistory } from './workload-history.ts';

export interface AuditOptions {
  /** Identifies controller writes. Defaults to user agent `holdfast/…` or field manager `holdfast`. */
  isOurs?: (event: AuditEvent) => boolean;
  /** How long the controller may take to notice external changes. Defaults to 5 s. */
  graceMs?: number;
  /** How long after a step's first move the status may still show the previous step. Defaults to 10 s. */
  statusLagMs?: number;
  /** Overrides the partition derived from the status, unless it returns undefined. */
  partitionOf?: (at: { workload: string; revision: string; atMs: number }) => Split | undefined;
  /** The commands that the test sent to workflows. */
  commands?: readonly SentCommand[];
}

/**
 * - `gate`: a readiness gate stays False until the containers have restarted.
 * - `pre-hook`: a lifecycle hook passes before a disruptive write.
 * - `post-hook`: an in-place update, or its cancellation, records a pending post-update hook, which stays until it passes.
 * - `failed-hook`: no update starts while a post-update hook failure is unresolved.
 * - `step-progress`: a step completes only after its post-update hooks pass.
 * - `hook-start`: a hook is not started too early or repeated after a success.
 * - `incomplete`: the log lacks the history needed to check the write.
 */
type Invariant =
  | ('budget' | 'surge' | 'partition' | 'on-delete' | 'force' | 'gate')
  | ('pre-hook' | 'post-hook' | 'failed-hook' | 'step-progress' | 'hook-start')
  | 'incomplete';

interface Violation {
  invariant: Invariant;
  /** Response time, in milliseconds since the epoch. */
  atMs: number;
  /** `<namespace>/<name>`, or empty if the workload is unknown. */
  workload: string;
  /** `<namespace>/<name>` of the written object: usually a pod, otherwise a HookRun or the workload. */
  pod: string;
  auditID: string;
  message: string;
}

export interface AuditResult {
  violations: Violation[];
  /** Counts of checked writes, so that a test can assert that it did not pass vacuously. */
  checked: {
    disruptions: number;
    creates: number;
    updates: number;
    hookRuns: number;
    /** Updates checked against a partition from the `partitionOf` option. */
    knownPartitions: number;
  };
}

/** Runs `checkAuditEvents` on a devstack's audit log file. */
export async function checkAuditLog(path: string, options: AuditOptions = {}): Promise<AuditResult> {
  return checkAuditEvents(await readAuditLog(path), options);
}

/** Checks every controller write to workload pods. The events must start before the pods were created. */
export function checkAuditEvents(events: readonly AuditEvent[], options: AuditOptions = {}): AuditResult {
  return new AuditChecker(events, options).run();
}

/** @throws Error listing all violations, if there are any. */
export function assertNoViolations({ violations }: AuditResult): void {
  if (violations.length === 0) return;
  const messages = violations.map(({ message }) => `  ${message}`);
  throw new Error(`${violations.length} write protocol violations:\n${messages.join('\n')}`);
}

const GRACE_MS = 5_000;
const ZERO_COUNTS: AuditResult['checked'] = { disruptions: 0, creates: 0, updates: 0, hookRuns: 0, knownPartitions: 0 };
const STATUS_LAG_MS = 10_000;

/** `workload` is undefined if the owner does not appear in the log. */
interface ControllerWrite {
  write: CommittedWrite;
  /** `<namespace>/<name>` of the written object. */
  key: string;
  workload: WorkloadHistory | undefined;
}

interface PodWrite extends ControllerWrite {
  position: number;
  change: PodChange;
  owner: string;
}

class AuditChecker {
  readonly #writes: CommittedWrite[];
  readonly #options: AuditOptions;
  readonly #workloads: Map<string, WorkloadHistory>;
  readonly #firstRefusalsMs: Map<string, number>;
  readonly #replay = new PodReplay();
  readonly #nodes = new NodeHistory();
  readonly #hooks = new HookHistory();
  readonly #firstRevisions = new Map<string, string>();
  readonly #result: AuditResult = { violations: [], checked: { ...ZERO_COUNTS } };

  constructor(events: readonly AuditEvent[], options: AuditOptions) {
    this.#writes = orderWrites(events);
    this.#firstRefusalsMs = findFirstRefusals(events);
    this.#options = options;
    this.#workloads = readWorkloads(this.#writes);
  }

  run(): AuditResult {
    for (const [position, write] of this.#writes.entries()) {
      const isOurs = (this.#options.isOurs ?? isHoldfast)(write.event);
      this.#nodes.apply(write);
      if (isOurs) this.#checkHookRunCreate(position, write);
      this.#hooks.apply(write, isOurs);
      if (isOurs) this.#checkStatusWrite(position, write);
      for (const change of this.#replay.changesOf(write)) this.#replayPodChange(position, { write, change, isOurs });
    }
    return this.#result;
  }

  #checkHookRunCreate(position: number, write: CommittedWrite): void {
    const run = HookHistory.getCreatedRun(write);
    const workload = this.#workloads.get(run?.owner ?? '');
    if (run === undefined || workload === undefined || workload.isDeletedAt(position)) return;
    this.#result.checked.hookRuns++;
    const entry = { write, workload, key: write.key };
    this.#report('hook-start', entry, checkHookNotRepeated(this.#hooks, run));
    if (run.type === 'post-inplace-step')
      this.#report('hook-start', entry, checkHookStartTime(this.#replay.get(run.podUid)));
  }

  #checkStatusWrite(position: number, write: CommittedWrite): void {
    const owner = write.resource.endsWith('/status') ? (write.event.responseObject?.metadata?.uid ?? '') : '';
    const workload = this.#workloads.get(owner);
    const [before] = workload?.inForce(position, write.respondedMs) ?? [];
    if (workload === undefined || before === undefined || workload.isDeletedAt(position)) return;
    const after = write.event.responseObject as unknown as GameWorkload;
    const { statusLagMs: lagMs = STATUS_LAG_MS } = this.#options;
    const context = this.#buildWorkloadContext(position, write, { owner, workload });
    this.#report(
      'step-progress',
      { write, workload, key: write.key },
      checkStepProgress({ ...context, before, after, lagMs }),
    );
  }

  #replayPodChange(
    position: number,
    { write, change, isOurs }: { write: CommittedWrite; change: PodChange; isOurs: boolean },
  ): void {
    const owner = owningWorkload(change.before?.object ?? change.after);
    const workload = owner === undefined ? undefined : this.#workloads.get(owner);
    if (isOurs && owner !== undefined)
      this.#checkPodWrite({ position, write, change, key: change.key, owner, workload });
    this.#recordFirstRevision(owner, change);
    const [newest] = workload?.inForce(position, write.respondedMs) ?? [];
    const minReadySeconds = newest === undefined ? 0 : getMinReadySeconds(newest);
    this.#replay.apply(change, { isOurs, atMs: write.respondedMs, minReadySeconds });
  }

  #recordFirstRevision(owner: string | undefined, { after }: PodChange): void {
    const revision = revisionOf(after);
    if (owner === undefined || revision === undefined || this.#firstRevisions.has(owner)) return;
    this.#firstRevisions.set(owner, revision);
  }

  #checkPodWrite(entry: PodWrite): void {
    const { workload, position } = entry;
    if (workload?.isDeletedAt(position)) return;
    const context = this.#buildWriteContext(entry);
    const missing = findMissingHistory(entry, context);
    if (missing) this.#report('incomplete', entry, `the log has no earlier record of ${missing}`);
    else this.#checkInvariants(entry, context);
  }

  #checkInvariants(entry: PodWrite, context: WriteContext): void {
    const { checked } = this.#result;
    const disruption = classifyDisruption(context);
    this.#report('gate', entry, checkGateOpening(context, entry.write.event.requestObject));
    this.#report('on-delete', entry, checkOnDelete(context));
    this.#report('post-hook', entry, checkPendingHook(context) ?? checkDrainedPod(context));
    this.#report('failed-hook', entry, checkBlockedByFailure(context));
    if (isForced(entry)) this.#report('force', entry, checkForceDelete(context));
    if (disruption !== 'none') {
      checked.disruptions++;
      this.#report('budget', entry, checkBudget(context));
      this.#report('pre-hook', entry, checkLifecycleHook(context, disruption));
    }
    if (isCreate(entry)) {
      checked.creates++;
      this.#report('surge', entry, checkSurge(context));
    }
    const revision = getNewRevision(context);
    if (revision === undefined) return;
    checked.updates++;
    const workload = entry.workload?.key ?? '';
    const knownPartition = this.#options.partitionOf?.({ workload, revision, atMs: entry.write.respondedMs });
    if (knownPartition !== undefined) checked.knownPartitions++;
    this.#report('partition', entry, checkPartition({ ...context, knownPartition }, revision));
  }

  #buildWriteContext({ position, write, change, owner, workload }: PodWrite): WriteContext {
    const { graceMs = GRACE_MS, statusLagMs = STATUS_LAG_MS } = this.#options;
    const { receivedMs, respondedMs } = write;
    return {
      ...this.#buildWorkloadContext(position, write, { owner, workload }),
      before: change.before,
      after: change.after,
      inForce: workload?.inForce(position, receivedMs - graceMs) ?? [],
      following: workload?.following(position, respondedMs + statusLagMs) ?? [],
      firstRevision: this.#firstRevisions.get(owner) ?? revisionOf(change.after),
      receivedMs,
      isNodeUnreachable: this.#nodes.wasUnreachableSince(
        change.before?.object.spec.nodeName ?? '',
        receivedMs - graceMs,
      ),
      hasRefusedPods: (this.#firstRefusalsMs.get(owner) ?? Number.POSITIVE_INFINITY) <= respondedMs,
      knownPartition: undefined,
    };
  }

  #buildWorkloadContext(
    position: number,
    { respondedMs }: CommittedWrite,
    { owner, workload }: Pick<PodWrite, 'owner' | 'workload'>,
  ) {
    const { graceMs = GRACE_MS, commands = [] } = this.#options;
    return {
      ...{ owner, commands, respondedMs, graceMs, hooks: this.#hooks, key: workload?.key ?? '' },
      pods: this.#replay.ownedBy(owner),
      retriedMs: () => workload?.retriedMs(position) ?? 0,
      targetSinceMs: (revision: string) => workload?.targetSinceMs(position, revision) ?? 0,
    };
  }

  #report(invariant: Invariant, { write, key, workload }: ControllerWrite, violation: string | undefined): void {
    if (violation === undefined) return;
    const { event, respondedMs, revision } = write;
    const time = new Date(respondedMs).toISOString().slice(11, 23);
    const request = `${event.verb} ${write.resource} ${key} at resourceVersion ${revision ?? '?'}`;
    this.#result.violations.push({
      invariant,
      atMs: respondedMs,
      workload: workload?.key ?? '',
      pod: key,
      auditID: event.auditID,
      message: `${time} ${invariant}: ${request} for ${workload?.key ?? 'an unknown workload'}: ${violation}`,
    });
  }
}

function findMissingHistory(entry: PodWrite, context: WriteContext): string | undefined {
  if (context.inForce.length === 0) return 'the workload';
  return entry.change.before || isCreate(entry) ? undefined : 'the pod';
}

function isForced({ write: { event } }: PodWrite): boolean {
  const deleteOptions = event.requestObject as { gracePeriodSeconds?: number } | undefined;
  return event.verb === 'delete' && deleteOptions?.gracePeriodSeconds === 0;
}

function isCreate({ write }: PodWrite): boolean {
  return write.resource === 'pods' && write.event.verb === 'create';
}

export function isHoldfast({ userAgent = '', requestURI }: AuditEvent): boolean {
  return userAgent.startsWith('holdfast/') || /[?&]fieldManager=holdfast(?:&|$)/.test(requestURI);
}
