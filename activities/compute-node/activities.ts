/** The activities of the computeNode workflow. Each reads the current state, so a retry or a duplicate is harmless. */

import type { Cause } from '../../core/compute-node/observation.ts';
import { MAX_MESSAGE_LENGTH } from '../../core/compute-node/plan.ts';
import { STEPS, type Step } from '../../core/compute-node/steps.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { Migration } from '../../crds/compute/migration.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import { recordCommand } from './commands.ts';
import type { VmPorts } from './ports.ts';
import { StepError } from './provider.ts';
import { retryOnConflict } from './status.ts';
import { createStepHandlers, type StepHandler } from './steps.ts';
import { type Snapshot, sync } from './sync.ts';
import type { VmActivities, VmKey, VmProgress } from './types.ts';

export function createVmActivities(ports: VmPorts): VmActivities {
  const handlers = createStepHandlers(ports);
  const heartbeating = <T>(work: () => Promise<T>): Promise<T> => withHeartbeat(currentAttempt(), work);
  const steps = STEPS.map((step) => [
    step,
    (key: VmKey) => heartbeating(() => runStep(ports, key, step, handlers[step])),
  ]);
  return {
    ...(Object.fromEntries(steps) as Pick<VmActivities, Step>),
    syncVm: (key) => heartbeating(async () => toProgress(await sync(ports, key))),
    recordVmCommand: (key, command) => heartbeating(() => retryOnConflict(() => recordCommand(ports, key, command))),
  };
}

/** Runs the step if it is still the next one. A failure is stored in the status, and the workflow retries the step. */
async function runStep(ports: VmPorts, key: VmKey, step: Step, handler: StepHandler): Promise<VmProgress> {
  try {
    await retryOnConflict(async () => {
      const snapshot = await sync(ports, key);
      if (snapshot?.step === step) await handler(snapshot);
    });
  } catch (error) {
    const cause = toCause(error);
    if (cause === undefined) ports.log.warn({ ...key, step, problem: String(error) }, 'a VM step failed; retrying');
    return toProgress(await sync(ports, key, cause && { stepError: { step, ...cause } }));
  }
  return toProgress(await sync(ports, key, { stepError: undefined }));
}

/** Returns undefined for a conflict or a missing response, which a user cannot act on. Rethrows unexpected errors. */
export function toCause(error: unknown): Cause | undefined {
  if (error instanceof StepError)
    return { reason: error.reason, message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
  if (!isApiError(error)) throw error;
  if (error.status === undefined || error.reason === 'conflict') return undefined;
  return { reason: 'RequestRejected', message: truncateText(error.message, MAX_MESSAGE_LENGTH) };
}

function toProgress(snapshot: Snapshot | undefined): VmProgress {
  if (snapshot === undefined) return { phase: 'Deleted' };
  const { phase = 'Pending', reason, bootCount, placement, migration } = snapshot.vm.status;
  return {
    phase,
    reason,
    bootCount,
    location: placement && `${placement.cluster}/${placement.node}`,
    migration: migration && describeMigration(migration),
    next: snapshot.step,
  };
}

function describeMigration(migration: Migration): VmProgress['migration'] {
  const { sequence, cause, mode, sourceNode, targetNode, reason, transitions } = migration;
  return { sequence, cause, mode, sourceNode, targetNode, reason, phases: transitions.map(({ phase }) => phase) };
}
