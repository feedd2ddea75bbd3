import { expect, test } from 'vitest';
import type { Release } from '../../../crds/release/release.ts';
import { edited, releaseAt } from '../../../test/support/fixtures/release-views.ts';
import { judgeRelease } from '../../client/release/outcome.ts';
import { renderRelease } from './page.ts';

const nowMs = Date.parse('2030-01-01T00:10:00Z');
const render = (release: Release): string =>
  renderRelease({ release, outcome: judgeRelease(release), commands: [] }, { nowMs, width: 80 });

test('shows the stages, the next window, the admitted members, unavailable clusters and the next command', () => {
  const release = releaseAt('WaitingForWindow', {
    message:
      'The next window of stage europe opens at 2030-01-01T03:10:00Z; go on with `holdfast skip release/shards -n games`.',
    summary: 'The next window of stage europe opens at 2030-01-01T03:10:00Z',
    stage: { updating: 1, startTime: '2030-01-01T00:06:00Z', nextWindowTime: '2030-01-01T03:10:00Z' },
    admitted: [{ member: 'eu/gamedeployment/eu-4', cluster: 'eu', uid: 'uid', generation: 2 }],
    skipped: ['hook:test', 'cluster:us', 'deployment/web'],
    unavailableClusters: [{ name: 'asia', reason: 'ClusterUnreachable', message: 'connection refused' }],
  });
  expect(render(release)).toMatchInlineSnapshot(`
    "Release games/shards: version 1.42, Paused, started 10m ago
    WaitingForWindow: The next window of stage europe opens at 2030-01-01T03:10:00Z
      (in 3h)

    [█████▒░░░░░░░░░░░░░░] 5/20 members updated
        STEP   STAGE    STATE           UPDATED   UPDATING   FAILED   SINCE
    ✔   0      test     Passed          2/2       0          0        5m
    ▶   1      europe   Window closed   3/10      1          0        4m
    ·   2      asia     Pending         0/8       0          0

    Admitted: eu/gamedeployment/eu-4
    Skipped: the hook of stage test, cluster us, deployment/web

    UNAVAILABLE CLUSTER   REASON               MESSAGE
    asia                  ClusterUnreachable   connection refused

    To update this stage outside its windows:
      holdfast skip release/shards -n games --version 1.42 --stage europe \\
        --waiting-for WaitingForWindow"
  `);
});

test('shows the time left in a pause', () => {
  const release = releaseAt('PausedByStage', { stage: { phase: 'Pause', pauseEndTime: '2030-01-01T00:55:00Z' } });
  expect(render(release)).toContain('The pause of stage europe ends at 2030-01-01T00:55:00Z (in 45m)');
});

test('a blocked release keeps the hint of its message', () => {
  const message = 'eu-1 is paused; use `holdfast skip release/shards`';
  expect(render(releaseAt('MemberPaused', { message }))).toContain(`MemberPaused: ${message}`);
});

test("a hook's message cannot send escape sequences, and keeps its semicolons", () => {
  const summary = 'Hook failed: a; b\x1b[2J';
  expect(render(releaseAt('HookFailed', { summary }))).toContain('HookFailed: Hook failed: a; b [2J\n');
});

test('suggests nothing from the status of an earlier version', () => {
  const page = render(edited(releaseAt('HookFailed'), '1.43'));
  expect(page).toContain('version 1.43; the status is still that of 1.42\nWaiting for the controller');
  expect(page).not.toContain('holdfast');
});

test('lists only the first of many admitted members', () => {
  const admitted = Array.from({ length: 100 }, (_, index) => ({
    member: `deployment/s${index}`,
    cluster: 'eu',
    uid: 'uid',
    generation: 1,
  }));
  expect(render(releaseAt('UpdatingMembers', { admitted }))).toMatch(/deployment\/s9\s+and\s+90\s+more/);
});

test.each([
  ['a', "returns each stage's members at once"],
  ['b', "takes the stage's members to the last completed version again"],
])('in a rollback to a, with %s released, says that an abort %s', (released, effect) => {
  const revisions = [{ member: 'gamedeployment/lobby', change: 'Back' as const, revision: 'a', released }];
  const page = render(releaseAt('UpdatingMembers', { rollback: true, revisions })).replace(/\s+/g, ' ');
  expect(page).toContain('version 1.42 (rollback)');
  expect(page).toContain(`An abort ${effect}`);
});
