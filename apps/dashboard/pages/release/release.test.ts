import { expect, test } from 'vitest';
import type { RolloutCommand } from '../../../../core/rollout/types.ts';
import { ReleaseScenario, stageOf } from '../../../../test/support/fixtures/release.ts';
import { toReleaseRow } from '../../../client/overview/release-row.ts';
import { listReleaseActions } from './actions.ts';
import { toStageRows } from './grid.ts';

const start = (fields = {}) => new ReleaseScenario([stageOf('a', fields), stageOf('b')], ['a-1', 'b-1']).settle();
const after = (release: ReleaseScenario, verb: RolloutCommand) => {
  release.send(verb);
  return release;
};
const hookFailed = () =>
  start({ hook: { templateName: 'check' } })
    .finish()
    .finishHook('Failed');

const SITUATIONS: [string, () => ReleaseScenario, string, string[]][] = [
  ['updating', start, 'progressing Updating', ['pause', 'promote', 'abort']],
  ['at a pause', () => start({ pause: {} }).finish(), 'waiting Paused', ['resume', 'pause', 'promote', 'abort']],
  [
    'at a timed pause',
    () => start({ pause: { duration: 60 } }).finish(),
    'progressing Timed pause',
    ['resume', 'pause', 'promote', 'abort'],
  ],
  [
    'outside its window',
    () => start({ windows: [{ start: '04:00', minutes: 10 }] }),
    'queued Window closed',
    ['skip', 'pause', 'promote', 'abort'],
  ],
  ['frozen', () => after(start(), 'pause'), 'waiting Paused', ['resume', 'promote', 'abort']],
  ['with a failed hook', hookFailed, 'failed Check failed', ['retry', 'skip', 'pause', 'promote', 'abort']],
  [
    'in its hook',
    () => start({ hook: { templateName: 'check' } }).finish(),
    'progressing Running hook',
    ['skip', 'pause', 'promote', 'abort'],
  ],
  [
    'without its HookTemplate',
    () => start({ hook: { templateName: 'gone' } }),
    'progressing Blocked',
    ['skip', 'pause', 'promote', 'abort'],
  ],
  ['aborted', () => after(start(), 'abort'), 'failed Aborted', ['retry', 'pause']],
  ['completed', () => start().finishAll(), 'healthy Completed', ['pause']],
];

test.each(SITUATIONS)('a release that is %s accepts each of its buttons', (_, create, state, verbs) => {
  const { status } = toReleaseRow(create().release);
  expect(`${status.tone} ${status.label}`).toBe(state);
  const actions = listReleaseActions(create().release);
  expect(actions.map(({ verb }) => verb)).toEqual(verbs);
  for (const { verb, step, revision: version } of actions) {
    expect(create().send(verb as RolloutCommand, { step, version })).not.toMatch(/^rejected/);
    const newer = create().editSpec({ version: '3' }).settle();
    expect(newer.send(verb as RolloutCommand, { step, version })).toBe('rejected: The release is of version 3, not 2');
  }
});

test('the grid counts each cluster, and keeps the last counts of one that is unreachable', () => {
  const stage = stageOf('a', { clusters: ['local', 'eu'], maxConcurrent: 2 });
  const release = new ReleaseScenario([stage], ['a-1', 'eu/a-2', 'eu/a-3'], ['eu']).settle();
  const cells = () =>
    toStageRows(release.release, { tone: 'progressing', label: '' }, [])[0]?.cells.map(
      ({ cluster, cell }) => `${cluster} ${cell.updated}/${cell.members} ${cell.badge.label}`,
    );
  expect(cells()).toEqual(['local 0/1 1 updating', 'eu 0/2 1 updating']);
  release.finish(['eu/a-2']);
  release.clusters.eu = { state: 'failed', reason: 'ClusterUnreachable', message: 'No response' };
  release.finish(['a-1']);
  expect(cells()).toEqual(['local 1/1 Updated', 'eu 1/2 Cluster unreachable']);
});

test('no button of a pause passes members that have failed since it was shown', () => {
  const release = start({ pause: {} }).finish();
  const shown = listReleaseActions(release.release).filter(({ verb }) => verb === 'resume' || verb === 'promote');
  release.set('a-1', { state: 'Failed', cause: 'ProgressDeadlineExceeded' }).settle();
  const offered = listReleaseActions(release.release);
  expect(shown).toHaveLength(2);
  for (const action of shown) expect(offered).not.toContainEqual(action);
});

test('a stage whose only member failed and was skipped asks before it goes on, and has not plainly passed', () => {
  const release = after(start({ pause: {} }).set('a-1', { state: 'Failed' }).settle(), 'skip');
  const [resume] = listReleaseActions(release.release);
  expect(resume).toMatchObject({ verb: 'resume', emphasis: undefined, consequence: expect.any(String) });
  expect(resume?.failure?.message).toContain('No pod of stage a is known to run version 2');
  const [stage] = toStageRows(after(release, 'resume').release, { tone: 'progressing', label: '' }, []);
  expect(stage?.badge).toEqual({ tone: 'waiting', label: 'Passed, untested' });
});

test('the row shows a freeze, also after the last stage and behind a failure', () => {
  const positionOf = (release: ReleaseScenario) => toReleaseRow(release.release).position;
  expect(positionOf(start().finishAll())).toBeUndefined();
  expect(positionOf(after(start().finishAll(), 'pause'))).toBe('Frozen');
  expect(positionOf(after(hookFailed(), 'pause'))).toBe('Stage a, frozen');
});
