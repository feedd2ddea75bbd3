/** Starts, signals and ends a Deployment's rollout workflow. A signal is recorded after it is sent, so it may repeat. */

import {
  applyAllowance,
  isCompleted,
  type RolloutRecord,
  readRecord,
  type StoredAllowance,
} from '../../core/deployment/rollout-record.ts';
import { specKeyOf } from '../../core/deployment/rollout-spec.ts';
import { buildSnapshot } from '../../core/deployment/snapshot.ts';
import type { DeploymentInput } from '../../core/deployment/types.ts';
import { resumePointOf } from '../../core/rollout/initial-state.ts';
import type { DeadlineExceeded, Finished, Interrupted, Reached, Revise } from '../../core/rollout/messages.ts';
import { awaitedHookRuns } from '../../core/rollout/view.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { Attempt } from '../attempt.ts';
import { ROLLOUT_NUMBER_LABEL } from '../rollout/create-hook-run.ts';
import { type RolloutRuns, startRollout } from '../rollout/start.ts';
import { readHookResult } from '../rollout/step-hooks.ts';
import type { RolloutKey, StartedRollout, StartRolloutRequest } from '../rollout/types.ts';
import type { DeploymentPorts } from './ports.ts';
import { patchRecord, patchStatus } from './status.ts';
import type { DeploymentKey } from './types.ts';
import type { SignalAction } from './writes.ts';

type StartAction = Extract<SignalAction, { type: 'start-rollout' }>;

interface Signals {
  podsReady: Omit<Reached, 'counts'>;
  deadlineExceeded: DeadlineExceeded;
  interrupted: Interrupted;
  revise: Revise;
  finished: Finished;
}

export interface RolloutClientPorts extends DeploymentPorts {
  runs: RolloutRuns;
  /** Returns false if the rollout workflow is not running. */
  signalRollout<N extends keyof Signals>(key: RolloutKey, name: N, message: Signals[N]): Promise<boolean>;
}

export class RolloutClient {
  readonly #ports: RolloutClientPorts;
  readonly #key: RolloutKey;
  readonly #attempt: Attempt;
  /**
   * The record that a workflow was last started for. The plan asks for it until the first allowance is stored. Without
   * `first`, the workflow stores that allowance itself.
   */
  #started: { identity: string; first: StoredAllowance | undefined } | undefined;

  constructor(ports: RolloutClientPorts, { namespace, name }: DeploymentKey, attempt: Attempt) {
    this.#ports = ports;
    this.#key = { kind: 'Deployment', namespace, name };
    this.#attempt = attempt;
  }

  /** Returns the Deployment if it was written, and undefined if there is nothing to do but wait for the workflow. */
  async apply(input: DeploymentInput, action: SignalAction): Promise<Deployment | undefined> {
    const { deployment } = input;
    if (action.type === 'start-rollout') return await this.#startOnce(input, action);
    this.#started = undefined;
    if (action.type === 'end-rollout') {
      await this.end();
      return await patchStatus(this.#ports, deployment, action, this.#attempt.signal);
    }
    const { record } = action;
    if (action.type === 'send-reached') {
      const { number, sequence } = record.last!;
      const message = { number, sequence, observedGeneration: deployment.metadata.generation ?? 0, partition: 0 };
      const isSent = await this.#ports.signalRollout(this.#key, 'podsReady', message);
      return await (isSent ? this.#store(deployment, { ...record, reached: sequence }) : this.repair(input));
    }
    if (action.type === 'send-interrupted') {
      const { number, view } = record.last!;
      const isSent = await this.#ports.signalRollout(this.#key, 'interrupted', { number, step: view.stepIndex });
      const traffic = record.traffic && { ...record.traffic, isInterrupted: undefined };
      return await (isSent ? this.#store(deployment, { ...record, traffic }) : this.repair(input));
    }
    if (action.type === 'send-deadline-exceeded') {
      const { number, sequence } = record.last!;
      const isSent = await this.#ports.signalRollout(this.#key, 'deadlineExceeded', { number, sequence });
      return isSent ? undefined : await this.repair(input);
    }
    const isSent = await this.#ports.signalRollout(this.#key, 'revise', action.spec);
    return await (isSent ? this.#store(deployment, { ...record, spec: specKeyOf(action.spec) }) : this.repair(input));
  }

  /** If this activity is lost before it has stored the first allowance, the next one takes the run over. */
  async #startOnce(input: DeploymentInput, action: StartAction): Promise<Deployment | undefined> {
    const { deployment } = input;
    const { record } = action;
    const identity = `${deployment.metadata.uid} ${record.to}`;
    if (this.#started?.identity !== identity) this.#started = { identity, first: await this.#startNew(input, action) };
    const { first } = this.#started;
    if (first === undefined) return undefined;
    const written = await this.#store(deployment, applyAllowance(record, record.to, first));
    this.#started = undefined;
    return written;
  }

  /** Returns the first allowance, if the workflow does not store it. */
  async #startNew(
    { deployment, hookRuns: earlier }: DeploymentInput,
    { record, spec, skipReason }: StartAction,
  ): Promise<StoredAllowance | undefined> {
    // A rollout with the number of an old HookRun would take that run's result as its own.
    const numbers = earlier.map(({ metadata }) => Number(metadata.labels?.[ROLLOUT_NUMBER_LABEL]) || 0);
    const { isNew, number, first } = await this.#start(deployment, record, {
      number: 0,
      takesFirstAllowance: true,
      firstNumber: Math.max(0, ...numbers) + 1,
      spec,
      skipReason,
      followsAbort: record.followsAbort,
      hasPodsToReturn: record.hasPodsToReturn,
      resumeAt: record.startsAborted && { stepIndex: 0, paused: false, aborted: true },
    });
    // A run that is taken over responds with its allowance.
    if (!isNew) await this.#ports.signalRollout(this.#key, 'revise', spec);
    return first && { number, ...first };
  }

  /** Ends a workflow that has no record, restarts a lost one, and repeats a hook result that it may have missed. */
  async repair(input: DeploymentInput): Promise<Deployment | undefined> {
    const { deployment } = input;
    const record = readRecord(deployment);
    if (record === undefined) await this.end();
    const { rolloutSpec: spec, problem, isRecordNew } = buildSnapshot(input);
    if (record?.last === undefined || problem !== undefined || isRecordNew) return undefined;
    const { number, view } = record.last;
    if (isCompleted(record)) return undefined;
    // Without steps there is nothing that a restart could skip, so the rollout continues without a `resume`.
    const isPlain = view.stepCount === 0 && view.phase !== 'Aborted' && !record.last.allowance.paused;
    const resumeAt = { ...resumePointOf(view), ...(isPlain && { paused: false }) };
    const { isOver, isNew } = await this.#start(deployment, record, {
      number,
      spec,
      isRepair: true,
      resumeAt: isPlain && !(view.backgroundHook ?? view.skipReason ?? view.release) ? undefined : resumeAt,
    });
    if (isOver) return await this.#store(deployment, { ...record, last: undefined, reached: undefined });
    if (isNew) return undefined;
    // It responds with its allowance, which a restore of etcd may have taken from the record.
    await this.#ports.signalRollout(this.#key, 'revise', spec);
    for (const hookRun of awaitedHookRuns(view)) await this.#repeatHookResult(hookRun);
    return undefined;
  }

  async #repeatHookResult(hookRun: string): Promise<void> {
    const result = await readHookResult(this.#ports, { namespace: this.#key.namespace, hookRun }, this.#attempt.signal);
    if (!['Pending', 'Running'].includes(result.phase))
      await this.#ports.signalRollout(this.#key, 'finished', { hookRun, ...result });
  }

  async end(): Promise<void> {
    const run = await this.#ports.runs.newest(this.#key);
    if (run?.state !== 'running') return;
    const number = (run.memo?.number ?? 0) + 1;
    await this.#ports.runs.supersede(this.#key, run.runId, { number, revision: '', rolledBack: false });
  }

  #start(
    { metadata: { uid = '' } }: Deployment,
    { from: fromRevision, to: toRevision, rolledBack, followsUnapproved }: RolloutRecord,
    rest: Omit<StartRolloutRequest, 'key' | 'uid' | 'fromRevision' | 'toRevision' | 'rolledBack'>,
  ): Promise<StartedRollout> {
    return startRollout(
      this.#ports.runs,
      { key: this.#key, uid, fromRevision, toRevision, rolledBack, followsUnapproved, ...rest },
      this.#attempt,
    );
  }

  #store(deployment: Deployment, record: RolloutRecord | undefined): Promise<Deployment> {
    return patchRecord(this.#ports, deployment, record, this.#attempt.signal);
  }
}
