import { expect, test } from 'vitest';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { instanceName, NAME_LABEL, PROTECTED_LABEL } from '../names.ts';
import { findBudgetBlocker } from './budgets.ts';

const ready = (isReady: boolean) => [{ type: 'Ready', status: isReady ? 'True' : 'False' }];

const aPod = (name: string, isReady = true, labels = {}) =>
  ({
    metadata: { name, labels: { app: 'etcd', ...labels } },
    spec: { containers: [] },
    status: { conditions: ready(isReady) },
  }) as Pod;

function replica(name: string, isReady = true, status: object = {}): [ComputeNode, Pod] {
  const { vm } = scenario({ metadata: { name }, spec: { podLabels: { app: 'etcd' } } });
  Object.assign(vm.status, { conditions: ready(true) }, status);
  return [vm, aPod(instanceName(name, 'i'), isReady, { [NAME_LABEL]: name })];
}

function ask(spec: object, others: (ComputeNode | Pod)[], { mode = 'Restart', isReady = true, status = {} } = {}) {
  const own = replica('own', isReady, { conditions: ready(isReady) });
  const all = [...own, ...others];
  const budget = { metadata: { name: 'etcd' }, spec: { selector: { matchLabels: { app: 'etcd' } }, ...spec }, status };
  return findBudgetBlocker(own[0], mode as never, {
    budgets: [budget as never],
    vms: all.filter(({ kind }) => kind === 'ComputeNode') as ComputeNode[],
    pods: all.filter(({ kind }) => kind !== 'ComputeNode') as Pod[],
    nowMs: OPTIONS.nowMs,
  })?.message;
}

const ONE = { minAvailable: 1 };
const moving = (phase: string) => ({
  migration: migrationRecord({ phase, transitions: [{ phase, at: NOW }] } as never),
});

test.each([
  ['is not ready', replica('b', false)],
  ['has a pod that is still ready from its last boot', replica('b', true, { conditions: ready(false) })],
  [
    'has two ready pods in a migration',
    [...replica('b', true, moving('Copying')), aPod('t', true, { [NAME_LABEL]: 'b' })],
  ],
  ['has proposed a move', replica('b', true, { ...moving('Pending'), proposedPlacement: {} })],
  ['is to stop', replica('b', true, { power: { state: 'Stopped' } })],
  ['has no pod', replica('b').slice(0, 1)],
])('a reboot waits for a replica that %s', (_, other) => {
  for (const spec of [ONE, { maxUnavailable: 1 }, { minAvailable: '50%' }, { maxUnavailable: '50%' }]) {
    expect(ask(spec, replica('b', true, moving('Pending')))).toBeUndefined();
    expect(ask(spec, other)).toBe(
      'PodDisruptionBudget etcd needs 1 ready, and a reboot of this VM would leave 0. Moving or not ready: b',
    );
  }
});

test('other pods count, unless they are being evicted, and so do those that their owner lacks', () => {
  expect(ask(ONE, [aPod('web')])).toBeUndefined();
  expect(ask(ONE, [aPod('web')], { status: { disruptedPods: { web: NOW } } })).toContain('not ready: web');
  expect(ask({ maxUnavailable: 1 }, [aPod('web')], { status: { expectedPods: 2 } })).toContain('needs 2 ready');
});

test('a budget that can never allow the reboot says what to do', () => {
  expect(ask(ONE, [])).toContain('holdfast vm migrate --restart');
  expect(ask({ maxUnavailable: 0 }, replica('b'))).toContain('Change the budget');
});

test("neither Holdfast's budget, nor one for other pods, nor one for a guest that is down holds a move", () => {
  for (const selector of [undefined, { matchLabels: { app: 'web' } }, { matchLabels: { [PROTECTED_LABEL]: 'true' } }])
    expect(ask({ ...ONE, selector }, [])).toBeUndefined();
  expect(ask(ONE, [], { isReady: false })).toBeUndefined();
  expect(ask(ONE, [], { mode: 'Stopped' })).toBeUndefined();
});

test('a live migration waits only for other moves', () => {
  const live = { mode: 'Live' };
  expect(ask(ONE, replica('b', false), live)).toBeUndefined();
  expect(ask(ONE, replica('b', true, moving('Copying')), live)).toContain('a migration of this VM');
  expect(ask(ONE, replica('b', false, moving('Completed')), live)).toContain('not ready: b');
  expect(ask(ONE, [...replica('b', true, moving('Copying')), ...replica('c')], live)).toBeUndefined();
});
