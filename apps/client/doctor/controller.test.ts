import { expect, test } from 'vitest';
import {
  CLOCK_AHEAD_ANNOTATION,
  LEADER_VERSION_ANNOTATION,
  TEMPORAL_PROBLEM_ANNOTATION,
  VERSION_ANNOTATION,
  WITHOUT_TEMPORAL_ANNOTATION,
} from '../../../crds/api.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkClock, checkController, checkVersions, findLeader } from './controller.ts';

const leaseOf = (holderIdentity: string, renewedAtMs = 0) => {
  const spec = { holderIdentity, renewTime: new Date(renewedAtMs).toISOString() };
  const annotations = { [LEADER_VERSION_ANNOTATION]: `0.9.0 ${holderIdentity}` };
  return anObject('Lease', 'operators/holdfast', { spec }, { annotations });
};
const CRD = anObject('CustomResourceDefinition', 'hookruns', {}, { annotations: { [VERSION_ANNOTATION]: '0.10.0' } });
const SURGED = { replicas: 4, updatedReplicas: 2 };
const STUCK = { ...SURGED, conditions: [{ type: 'Progressing', status: 'False' }] };

test.each([
  ['no upgrade', { replicas: 2, updatedReplicas: 2 }, [/^problem: .* CRDs are from 0.10.0/, /^warning: .* this CLI/]],
  ['an upgrade', SURGED, [/^warning: .* 0.9.0 still leads .*rollout status deployment\/holdfast -n operators/]],
  ['an upgrade that is stuck', STUCK, [/^problem: The new replicas .* do not start/]],
])('an old leader with new CRDs and %s', (_, status, patterns) => {
  const controller = anObject('Deployment', 'operators/holdfast', { status });
  const context = { ...doctorContext([], { installation: { controller } }), version: '0.10.0' };
  expect(linesOf(checkVersions(context, leaseOf('old'), [{ wanted: CRD, installed: CRD }]))).toEqual(
    patterns.map((pattern) => expect.stringMatching(pattern)),
  );
});

test.each([
  ['has just been released', leaseOf(''), 'new'],
  ['has expired', leaseOf('old', -60_000), 'new'],
  ['was released long ago', leaseOf('', -60_000), undefined],
])('a Lease that %s, and is then taken', async (_, first, expected) => {
  const client = { list: async () => ({ items: [first] }), get: async () => leaseOf('new', 1_000) };
  const leader = await findLeader({ ...doctorContext([]), client: client as unknown as KubernetesClient });
  expect(leader?.spec?.holderIdentity).toBe(expected);
});

test("another namespace's Lease of the same name does not pass for the leader's", async () => {
  const copy = anObject('Lease', 'team/holdfast', {
    spec: { holderIdentity: 'copy', renewTime: new Date(1_000).toISOString() },
  });
  expect((await findLeader(doctorContext([leaseOf('real'), copy])))?.spec?.holderIdentity).toBe('real');
});

test('a leader that is more than one release old is one problem', () => {
  const lease = anObject(
    'Lease',
    'operators/holdfast',
    {},
    { annotations: { [LEADER_VERSION_ANNOTATION]: '0.8.0 a' } },
  );
  expect(linesOf(checkVersions(doctorContext([]), lease, [{ wanted: CRD, installed: CRD }]))).toEqual([
    expect.stringMatching(/^problem: The leading replicas are from Holdfast 0.8.0/),
  ]);
});

test.each([
  ['7200', [expect.stringContaining("warning: The clock on the node of the leader a is 2h ahead of the API server's")]],
  ['-60', [expect.stringContaining("is 60s behind the API server's")]],
  [undefined, []],
])('a leader whose clock is %s seconds ahead', (seconds, expected) => {
  const annotations = { [CLOCK_AHEAD_ANNOTATION]: seconds };
  const lease = anObject('Lease', 'operators/holdfast', { spec: { holderIdentity: 'a' } }, { annotations });
  expect(linesOf(checkClock(lease))).toEqual(expected);
});

test('shows the cause that a leader without Temporal has published', () => {
  const annotations = { [WITHOUT_TEMPORAL_ANNOTATION]: 'true', [TEMPORAL_PROBLEM_ANNOTATION]: 'Database new' };
  const lease = anObject('Lease', 'operators/holdfast', { spec: { holderIdentity: 'new' } }, { annotations });
  expect(linesOf(checkController(doctorContext([]), lease))).toEqual([
    expect.stringMatching(/cannot use Temporal.* running, but its database/),
  ]);
});
