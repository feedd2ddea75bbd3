import { expect, it } from 'vitest';
import type { Counts } from '../../core/rollout/messages.ts';
import { recordHookCommand } from '../../core/workload/hook-commands.ts';
import { reportDigest } from '../../core/workload/report-digest.ts';
import { newWorkloadState } from '../../core/workload/state.ts';
import { migrateNotices } from './notice-migration.ts';

const observation = { generation: 1, counts: {} as Counts, partition: 0, reached: true, blockers: [] };

it.each([
  ['retry', 'retry: failed hooks of all pods are asked again'],
  ['skip', 'skip: failed hooks of all pods are passed'],
  ['abort', 'abort: hooks that run for all pods are ended, and count as failed until retry or skip'],
] as const)('a repeated %s leaves the digest unchanged, as it did in 0.1.0', (command, notice) => {
  const released = { ...newWorkloadState(), notices: Array(5).fill(notice) };
  released.sent.report = reportDigest(released, observation, false);
  const state = migrateNotices(released);
  recordHookCommand(state, command, {}, 1);
  expect(reportDigest(state, observation, false)).toBe(state.sent.report);
});

it.each([
  ['signal skip was refused: The pod must be a name', 'signal skip was rejected: The pod must be a name'],
  ['rollout a/b/rollout could not be told: not found', 'could not signal rollout a/b/rollout: not found'],
  [
    'abort for hooks of pods; what is for its rollout goes to a',
    'abort for lifecycle hooks; send rollout commands to a',
  ],
])('rewrites "%s" once', (released, current) => {
  expect(migrateNotices({ ...newWorkloadState(), notices: [released, current] }).notices).toEqual([current, current]);
});
