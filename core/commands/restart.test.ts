import { expect, test } from 'vitest';
import { RESTARTED_AT } from '../pods/in-place/diff.ts';
import { findRequester } from '../pods/stop-request.ts';
import { buildRestartPatch } from './restart.ts';

const workload = (kind: string, annotations = {}) => ({
  kind,
  metadata: { name: 'lobby' },
  spec: { template: { metadata: { annotations }, spec: { containers: [] } } },
});

test.each([
  [undefined, '2030-01-01T00:00:10Z'],
  ['yesterday', '2030-01-01T00:00:10Z'],
  ['2030-01-01T00:00:10Z', '2030-01-01T00:00:11Z'],
  ['2030-01-01T03:00:00+02:00', '2030-01-01T01:00:01Z'],
])('a restart after %s has the later time %s, and only that time names its user', (previous, want) => {
  const requester = { cause: 'Restart', user: 'ana' } as const;
  const before = workload('GameDeployment', { [RESTARTED_AT]: previous });
  const patch = buildRestartPatch(before, { requester }, Date.parse('2030-01-01T00:00:10.5Z'));
  expect(patch.spec).toEqual({ template: { metadata: { annotations: { [RESTARTED_AT]: want } } } });
  expect([findRequester(patch as never, want), findRequester(patch as never, previous)]).toEqual([
    requester,
    undefined,
  ]);
});

test.each([
  ['GameDeployment', 'spec.updateStrategy.type is RollingUpdate'],
  ['Deployment', 'a Deployment always recreates'],
])('a restart in place is refused where a %s recreates its pods', (kind, cause) => {
  expect(() => buildRestartPatch(workload(kind), { inPlace: true }, 0)).toThrow(cause);
});
