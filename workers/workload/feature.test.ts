import { expect, test } from 'vitest';
import { readConfig } from '../config.ts';
import type { FeatureContext } from '../feature.ts';
import { setUpWorkloads } from './feature.ts';

const SETTLED = { currentRevision: 'a', updateRevision: 'a', moving: false };

test.each([
  ['is settled', false, false, {}],
  ['has pods that are being changed', true, false, { moving: true }],
  ['has an open rollout', false, true, { updateRevision: 'b' }],
  ['waits for the end of outage mode', true, false, { conditions: [{ type: 'OutageMode', status: 'True' }] }],
])('a workload that %s counts as work: %s, and as waiting: %s', (_title, hasWork, isWaiting, changes) => {
  const workload = { metadata: {}, status: { ...SETTLED, ...changes } };
  const empty = { list: () => [], onChange: () => {} };
  const gameStatefulSets = { ...empty, list: () => [workload] };
  const stores = { gameDeployments: empty, gameStatefulSets, pods: empty, nodes: empty, hookRuns: empty };
  const context = {
    config: readConfig({}, {}),
    ports: { stores, nowMs: Date.now },
    caches: { watch: () => empty },
  } as unknown as FeatureContext;
  const feature = setUpWorkloads(context);
  expect([feature.hasWork?.(), feature.isWaiting?.()]).toEqual([hasWork, isWaiting]);
});
