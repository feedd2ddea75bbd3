/** The activities of the computeNode workflow. Each reads the current state, so a retry or a duplicate is harmless. */

import type { Migration } from '../../crds/compute/migration.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { createStepActivities, heartbeating } from '../step-runner.ts';
import { recordCommand } from './commands.ts';
import { readFacts } from './facts.ts';
import type { VmPorts } from './ports.ts';
import { createStepHandlers } from './steps.ts';
import { type Snapshot, sync } from './sync.ts';
import type { VmActivities, VmProgress } from './types.ts';

export function createVmActivities(ports: VmPorts): VmActivities {
  const toProgress = async (snapshot: Snapshot | undefined): Promise<VmProgress> =>
    snapshot === undefined
      ? { phase: 'Deleted' }
      : { ...describeVm(snapshot), facts: await readFacts(ports, snapshot) };
  return {
    ...createStepActivities(ports, { subject: 'VM', sync, handlers: createStepHandlers(ports), toProgress }),
    syncVm: (key) => heartbeating(async () => toProgress(await sync(ports, key))),
    recordVmCommand: (key, command) => heartbeating(() => retryOnConflict(() => recordCommand(ports, key, command))),
  };
}

function describeVm(snapshot: Snapshot): VmProgress {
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
