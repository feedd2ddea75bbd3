import { expect, test } from 'vitest';
import { WAIT_TEMPLATE } from '../../../core/players/wait.ts';
import { ATTEMPT_LABEL, HOOK_RUN_TYPE_LABEL, INSTANCE_LABEL } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { PageContext } from './context.ts';
import { toHookCards } from './hooks.ts';

const OWNER = { metadata: { name: 'lobby', uid: 'owner' } };
const CONTEXT = { temporalUi: { url: 'http://temporal', namespace: 'ops' } } as PageContext;

function plot(successCondition: string, values: (string | undefined)[], uid = 'owner') {
  const measurements = values.map((value) => ({ phase: 'Successful', finishedAt: '2030-01-01T00:00:00Z', value }));
  const run = {
    metadata: { name: 'run', ownerReferences: [{ uid, controller: true }] },
    spec: { metrics: [{ name: 'm', successCondition, provider: {} }] },
    status: { metricResults: [{ name: 'm', phase: 'Running', measurements: [...measurements, { phase: 'Running' }] }] },
  } as HookRun;
  return toHookCards([run], OWNER, CONTEXT)[0]?.metrics[0];
}

test('only a value that is one finite number is plotted', () => {
  const values = ['0.5', '[1e-3]', '"7"', '-2', '[1,2]', 'idle', '', undefined, 'NaN', '1e999', '0x10'];
  const numbers = plot('true', values)?.points.map(({ number }) => number);
  expect(numbers).toEqual([0.5, 0.001, 7, -2, ...Array(7).fill(undefined)]);
});

test.each([
  ['result[0] < 0.05', [0.05]],
  ['asInt(result) >= 10 && asInt(result) <= 20', [10, 20]],
  ['asFloat(result) * 100 < 5', []],
  ['len(result) > 0', []],
  ['result == "5"', []],
])('the limits of %s are %j', (condition, limits) => expect(plot(condition, ['1'])?.thresholds).toEqual(limits));

test('the run of another workload is left out', () => expect(plot('true', ['1'], 'other')).toBeUndefined());

test("the title of a pod's hook has no attempt", () => {
  const labels = { [HOOK_RUN_TYPE_LABEL]: 'pre-delete-step', [INSTANCE_LABEL]: 'x7k2p', [ATTEMPT_LABEL]: '470' };
  const metadata = { name: 'run', labels, ownerReferences: [{ uid: 'owner', controller: true }] };
  const run = { metadata, spec: { metrics: [] } } as unknown as HookRun;
  expect(toHookCards([run], OWNER, CONTEXT)[0]?.title).toBe('Before stopping pod x7k2p');
});

const OWNED = { namespace: 'games', name: 'run', ownerReferences: [{ uid: 'owner', controller: true }] };
const LOCAL_OWNER = { metadata: { ...OWNER.metadata, namespace: 'games' } };

test('a wait for players is no hook', () => {
  const run = { metadata: OWNED, spec: WAIT_TEMPLATE.spec } as HookRun;
  expect(toHookCards([run], LOCAL_OWNER, CONTEXT)).toEqual([]);
});

test.each([
  [{ startedAt: '2030-01-01T00:00:00Z' }, 'http://temporal/namespaces/ops/workflows/hookrun%2Fgames%2Frun'],
  [{}, undefined],
])('a hook links to its workflow once that has started', (status, url) => {
  const run = { metadata: OWNED, spec: { metrics: [] }, status } as unknown as HookRun;
  expect(toHookCards([run], LOCAL_OWNER, CONTEXT).map((card) => card.url)).toEqual([url]);
});
