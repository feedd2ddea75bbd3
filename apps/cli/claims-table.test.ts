/** What `holdfast get`, `history` and `rollback` say about a fleet whose rollout has left claimed pods behind. */

import { expect, test } from 'vitest';
import { listClaims } from '../../core/claims/matches.ts';
import { ADDRESS_ANNOTATION } from '../../core/pods/host-ports.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { overviewOf } from '../../test/support/fixtures/descriptions.ts';
import { aFleetPod } from '../../test/support/fixtures/fleet-pods.ts';
import { aWorkload, iso, NOW, revision } from '../../test/support/fixtures/pods.ts';
import { describeClaims, toClaim } from '../client/claims/describe.ts';
import { toHistory } from '../client/revisions/history.ts';
import { chooseRollbackTarget, describeRollback } from '../client/revisions/rollback-choice.ts';
import { countByRevision } from '../client/workload/game-workload.ts';
import type { HistoryEntry, WorkloadView } from '../client/workload/view.ts';
import { renderClaims } from './claims-table.ts';
import { renderHistory } from './history-page.ts';
import { formatRolloutColumn } from './lists.ts';
import { renderRollout } from './rollout-page.ts';

const claimedAt = (address: unknown, name = 'lobby-a') =>
  aFleetPod('r1', 'claimed', name)
    .annotated({ [ADDRESS_ANNOTATION]: JSON.stringify(address) })
    .build();
const old = claimedAt({ ports: { players: 7003 }, addresses: [{ type: 'ExternalDNS', address: 'a.example' }] });
const counts = countByRevision([old, ...[aFleetPod('r2', 'claimed'), aFleetPod('r2', 'free')].map(({ pod }) => pod)]);
const revisions = [
  { name: 'r1', free: 0, claimed: 1 },
  { name: 'r2', free: 1, claimed: 1 },
];
const workload: WorkloadView = {
  ...aWorkload({ replicas: 2, fleet: { maxPods: 9 } }),
  status: { currentRevision: 'r2', updateRevision: 'r2', moving: true, fleet: { free: 1, claimed: 2, revisions } },
};

test('the page counts claimed pods apart, and lists their addresses', () => {
  const overview = {
    ...overviewOf(workload as GameWorkload),
    revisions: counts,
    claims: [toClaim(old, listClaims(old)[0]!)],
  };
  const page = renderRollout(overview, NOW, 120).replace(/ +/g, ' ');
  expect(page).toContain('Pods: 1 free, 2 claimed (1 on old revisions)');
  expect(page).toContain('1/2 updated and ready\nREVISION UNCLAIMED FREE CLAIMED ROLE\nr1 0 0 1\nr2 1 1 1 stable');
  expect(page).toMatch(/match-of-lobby-a lobby-a r1 \w+ port players 7003, ExternalDNS a.example/);
  expect(formatRolloutColumn(workload)).toBe('Done');
});

test("the page has the canary's share, and the matches of each revision", () => {
  const status = { ...workload.status, fleet: { ...workload.status!.fleet!, canaryShare: 1 } };
  const revisions = { r1: { started: 30, ended: 20, seconds: 6_000 }, r2: { started: 10, ended: 0, seconds: 0 } };
  const matches = { share: '1', since: iso(NOW - 600_000), revisions, overflows: 2 };
  const overview = { ...overviewOf({ ...workload, status } as GameWorkload), matches };
  const page = renderRollout(overview, NOW, 120).replace(/ +/g, ' ');
  expect(page).toContain('New matches: 1 in 3 to the canary');
  expect(page).toContain('the last 10m:\nREVISION MATCHES SHARE ENDED MEAN LENGTH\nr1 30 75% 20 5m\nr2 10 25% 0');
  expect(page).toContain('The canary got 2 beyond its share');
});

test('after an abort, the claims of the canary are the ones left over', () => {
  const conditions = [{ type: 'Progressing', status: 'False' as const, reason: 'RolloutAborted' }];
  const status = { ...workload.status, updateRevision: 'r1', conditions };
  expect(describeClaims({ ...workload, status })).toBe('1 free, 2 claimed (1 on aborted or old revisions)');
});

test('a match on the previous revision does not look like a rollback in progress', () => {
  const entries = counts.map((count, index) => ({ ...revision(count.name, index + 1), ...count }) as HistoryEntry);
  const history = toHistory(workload, entries);
  const target = chooseRollbackTarget(history, undefined);
  expect(target.name).toBe('r1');
  expect(describeRollback(history, target)).toContain('Claimed pods are left alone until their claims end.');
  expect(renderHistory(history, NOW).data).toMatchObject([
    { pods: 0, claimed: 1 },
    { pods: 1, free: 1, claimed: 1 },
  ]);
});

test('the table is short, and survives an edited annotation', () => {
  const pod = claimedAt({ ports: { '\u001b[2J': 1 }, addresses: [null] });
  const text = renderClaims(Array(12).fill(toClaim(pod, listClaims(pod)[0]!)), NOW, 200);
  expect(text).not.toContain('\u001b');
  expect(text.split('\n').slice(11)).toEqual(['and 2 newer, which -o json lists']);
});

test('a scale-in that waits for a hook is not done, unless it is that of a fleet', () => {
  const conditions = [{ type: 'Ready', status: 'False' as const, reason: 'GateWaiting' }];
  const status = { ...workload.status, moving: false, conditions };
  expect(formatRolloutColumn({ ...workload, status })).toBe('Done');
  expect(formatRolloutColumn({ ...workload, status: { ...status, fleet: undefined } })).toBe('Moving');
});
