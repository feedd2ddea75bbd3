import { expect, test } from 'vitest';
import { NO_STALE_STATUSES } from '../../core/outcome/stale-statuses.ts';
import { ALLOW_REMOVAL_ANNOTATION } from '../../core/pods/stop-commands.ts';
import { LEADER_VERSION_ANNOTATION, WITHOUT_TEMPORAL_ANNOTATION } from '../../crds/api.ts';
import type { GuardedServer, PlayerGuard } from '../../crds/player-guard.ts';
import { type Freshness, judgeLeases } from '../client/overview/freshness.ts';
import { toGuardRow } from '../client/overview/guard-row.ts';
import { withFreshness } from '../client/overview/stale-row.ts';
import { renderGuard } from './guard-page.ts';
import { parseWorkloadOrRelease, parseWorkloadTarget } from './targets.ts';

const SINCE = '2026-03-03T04:00:00Z';
const NOW_MS = Date.parse(SINCE) + 300_000;
const EMPTY: GuardedServer = { pod: 'world-1', state: 'empty', players: 0 };
const WAITING: GuardedServer = {
  ...{ pod: 'world-0', state: 'occupied', players: 3 },
  waiting: { cause: 'Drain', for: 'Players', since: SINCE, hookRun: 'wait-0' },
};

function aGuard(servers: GuardedServer[], verdict?: string, generation = 1): PlayerGuard {
  const conditions = [
    { type: 'Protected', status: 'True' as const, reason: 'Guarding', message: 'All is well.' },
    ...(verdict ? [{ type: 'NeedsAttention', status: 'True' as const, reason: verdict, message: 'The cause.' }] : []),
  ];
  const waiting = servers[0]?.waiting?.cause;
  return {
    ...{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'PlayerGuard' },
    metadata: { namespace: 'games', name: 'world', generation },
    spec: { selector: { matchLabels: { app: 'world' } }, players: { protocol: 'A2S', port: 27015 } },
    status: { observedGeneration: 1, conditions, pods: servers.length, players: 3, waiting, servers },
  };
}

const annotations = { [LEADER_VERSION_ANNOTATION]: '0.8.0', [WITHOUT_TEMPORAL_ANNOTATION]: 'true' };
const LEASE = { metadata: { name: 'holdfast', annotations }, spec: { renewTime: SINCE } };
const NO_TEMPORAL = judgeLeases([LEASE], Date.parse(SINCE));
const NO_LEADER = judgeLeases([LEASE], NOW_MS);

test('the page has each server, its wait, the verdict and the way out', () => {
  const text = renderGuard(aGuard([WAITING, EMPTY], 'HookFailed'), NO_STALE_STATUSES, NOW_MS, 200);
  expect(
    text
      .replaceAll(/(?<=\S) {2,}/g, '|')
      .split('\n')
      .slice(3),
  ).toEqual([
    'Players: 3',
    'Needs attention (HookFailed): The cause',
    '',
    'SERVER|STATE|PLAYERS|PHASE|WAITING|SINCE|HOOKRUN',
    'world-0|occupied|3|Waiting|A drain waits for the players|5m|wait-0',
    'world-1|empty|0|Serving',
    '',
    expect.stringContaining('maxWaitSeconds'),
    '  kubectl annotate pod world-0 -n games holdfast.dev/allow-removal=true',
  ]);
});

test('without a leader, the page shows no count', () =>
  expect(renderGuard(aGuard([EMPTY]), NO_LEADER, NOW_MS, 200)).toMatch(/Players: unknown\n.*world-1 +empty +unknown/s));

test.each<[string, string, number | undefined, PlayerGuard, Freshness]>([
  ['Protected', 'healthy', 3, aGuard([EMPTY]), NO_STALE_STATUSES],
  ['Scaled to zero', 'idle', 3, aGuard([]), NO_STALE_STATUSES],
  ['Waiting for players', 'progressing', 3, aGuard([WAITING]), NO_STALE_STATUSES],
  ['Server silent', 'failed', 3, aGuard([WAITING], 'ServerSilent'), NO_STALE_STATUSES],
  ['Pending', 'progressing', 3, aGuard([EMPTY], 'NoPods', 2), NO_STALE_STATUSES],
  ['Stale', 'waiting', undefined, aGuard([EMPTY]), NO_LEADER],
  // Only a wait needs Temporal.
  ['Protected', 'healthy', 3, aGuard([EMPTY]), NO_TEMPORAL],
  ['Stale', 'waiting', undefined, aGuard([WAITING]), NO_TEMPORAL],
])('row %#: %s', (label, tone, count, guard, freshness) => {
  const { status, players } = withFreshness(toGuardRow(guard), guard, freshness);
  expect([status.label, status.tone, players?.count]).toEqual([label, tone, count]);
});

test.each<[string, string, GuardedServer]>([
  ['Pulling images', 'waits until node a', EMPTY],
  ['Pulling images', 'waits until node a', { ...WAITING, waiting: { ...WAITING.waiting!, cause: 'Update' } }],
  ['Waiting for players', 'A drain waits', WAITING],
])('row %# during a pull: %s', (label, message, server) => {
  const guard = aGuard([server]);
  const wait = 'The update of pod world-0 waits until node a has pulled game:2.';
  guard.status!.conditions!.push({ type: 'Prewarming', status: 'True', reason: 'WaitsForImage', message: wait });
  expect(toGuardRow(guard).status).toMatchObject({ label, message: expect.stringContaining(message) });
});

test('a verdict does not hide a wait from the overview', () =>
  expect(toGuardRow(aGuard([WAITING], 'ServerSilent')).position).toBe('A drain waits'));

test('a command for rollouts names the annotation', () => {
  for (const parse of [parseWorkloadOrRelease, parseWorkloadTarget])
    expect(() => parse(['playerguard/world'])).toThrow(`${ALLOW_REMOVAL_ANNOTATION}=true`);
});
