import { expect, test } from 'vitest';
import { buildRemovalRun } from '../../../core/admission/removal-run.ts';
import { NO_STALE_STATUSES, shortUidOf } from '../../../core/outcome/stale-statuses.ts';
import { HOOKED_ANNOTATION } from '../../../core/pods/hooked-game.ts';
import { MOVE_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Blocker } from '../../../core/workload/plan/types.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import { PLAYERS_LABEL } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import { overviewOf } from '../../../test/support/fixtures/descriptions.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { makeInput, makeView, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import type { Freshness } from '../overview/freshness.ts';
import { fromDeployment } from '../overview/rollout.ts';
import { describeWorkload, needsHookRuns } from './description.ts';

const WAIT: Blocker = { reason: 'GateWaiting', message: 'Pod a waits.', pod: 'a', waitsForPlayers: true };

function describeWith(state: string, blocker: Blocker, changes: Partial<Freshness> = {}) {
  const spec = { players: { protocol: 'A2S', port: 'query' } } as const;
  const input = makeInput({ ...ROLLOUT_DUE, spec, blockers: [blocker] }, { view: makeView() });
  const mark = { kind: 'update', attempt: '1', hookRun: 'run', waitingSince: iso(NOW) };
  const pod = aPod('r1', 'a')
    .annotated({ [MOVE_ANNOTATION]: JSON.stringify(mark) })
    .build();
  pod.metadata.labels![PLAYERS_LABEL] = state;
  const players = new Map([['games', { totals: new Map(), servers: new Map([[shortUidOf(pod), 3]]) }]]);
  const workload = { ...input.planInput.workload, status: computeStatus(input) } as GameWorkload;
  return overviewOf(workload, { pods: [pod], freshness: { ...NO_STALE_STATUSES, players, ...changes } }).description;
}

test.each([
  ['occupied', {}, 'Waiting for 3 players on a'],
  ['occupied', { players: undefined }, 'Waiting for an unknown number of players on a'],
  ['silent', {}, 'Waiting for an unknown number of players on a'],
])('the wait for a server that is %s has only a count that is known', (state, changes, message) => {
  const { status } = describeWith(state, WAIT, changes).row;
  expect(status).toMatchObject({ label: 'Waiting for players', message, since: iso(NOW) });
});

test.each<[string, Blocker, Partial<Freshness>]>([
  ['Waiting for hooks', { ...WAIT, waitsForPlayers: undefined }, {}],
  ['Hook failed', { reason: 'GateFailed', message: 'A hook has failed.' }, {}],
  ['Stale', WAIT, { outage: { reason: 'NoLeader', message: 'No controller is leading' } }],
])('a wait for players does not hide the state %s', (label, blocker, changes) => {
  const { row, playerWait } = describeWith('occupied', blocker, changes);
  expect([row.status.label, playerWait?.servers.length]).toEqual([label, 1]);
});

test.each<[Freshness['outage'], number | undefined]>([
  [undefined, 0],
  [{ reason: 'NoLeader', message: 'No controller is leading' }, undefined],
])('the guarded pod of a Deployment is empty only while its label is kept: %j', async (outage, players) => {
  const { metadata, spec } = makeInput().planInput.workload;
  const deployment = { kind: 'Deployment', metadata, spec: { selector: {}, template: spec.template } } as Deployment;
  const pod = aPod('r1', 'a').build();
  pod.metadata.labels![PLAYERS_LABEL] = 'empty';
  const objects = { rollout: await fromDeployment(deployment, []), pods: [pod], hookRuns: [], commands: [] };
  const { servers } = describeWorkload({ ...objects, nowMs: NOW, freshness: { ...NO_STALE_STATUSES, outage } });
  expect(servers?.map((server) => server.players)).toEqual([players]);
});

test("a drain's phase needs its HookRun, and that of an update does not", () => {
  const { workload } = makeInput().planInput;
  const mark = { kind: 'update', attempt: '1', hookRun: 'wait', onlyWaits: true };
  const updated = aPod('r1', 'a').annotated({ [MOVE_ANNOTATION]: JSON.stringify(mark) });
  const drained = aPod('r1', 'b')
    .annotated({ [HOOKED_ANNOTATION]: JSON.stringify({ hookRun: 'save' }) })
    .build();
  const pods = [updated.build(), drained, aPod('r1', 'c').build()];
  const template = { metadata: { name: 'save' }, spec: { metrics: [] } } as unknown as HookTemplate;
  const { hookRun } = buildRemovalRun(drained, { templateName: 'save' }, template) as { hookRun: HookRun };
  const listPhases = (...hookRuns: HookRun[]) => [
    ...overviewOf(workload, { pods, hookRuns }).description.phases!.values(),
  ];
  expect(needsHookRuns(overviewOf(workload).standing, [drained])).toBe(true);
  expect(listPhases(hookRun)).toEqual(['Waiting', 'Saving', 'Serving']);
  expect(listPhases()).toEqual(['Waiting', 'Serving', 'Serving']);
});

test('a workload without a status has not begun, and has no count', () => {
  const spec = { players: { protocol: 'A2S', port: 'query' }, updateStrategy: { canary: { steps: [{ pause: {} }] } } };
  const workload = { ...makeInput({ spec } as object).planInput.workload, status: undefined } as GameWorkload;
  const { row, steps } = overviewOf(workload, { pods: [] }).description;
  expect([row.status.label, row.players]).toEqual(['Pending', undefined]);
  expect(steps.map(({ state }) => state)).toEqual(['pending', 'pending']);
});
