import { describe, expect, it } from 'vitest';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import {
  aMarkedPod,
  aRunOf,
  DRAINED,
  HOOKED_KINDS,
  type HookedOverrides,
  planWithHooks,
  UPDATED,
} from '../../../../test/support/fixtures/hooked-pods.ts';
import { NOW, revision } from '../../../../test/support/fixtures/pods.ts';
import type { Mark } from '../../../pods/marks.ts';
import { SUSPEND_ANNOTATION } from '../../../well-known-keys.ts';

type Changes = Partial<HookedOverrides>;

const allow = (name: string, partition = 0, paused = false): Changes => ({
  allowance: { revision: name, partition, paused },
});
const ROLLED_BACK: Changes = { ...allow('r1'), updateRevision: 'r1' };
const SUSPENDED: Changes = { annotations: { [SUSPEND_ANNOTATION]: 'true' } };
const DRAIN = { hook: { templateName: 'drain' } };
const hookTemplates = { drain: { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate };
const RESTORED: Mark = { ...UPDATED, after: 'leave' };

describe.each(HOOKED_KINDS)('a drained pod (%s)', (kind) => {
  const planFor = (marks: Mark[], changes: Changes) =>
    planWithHooks(kind, {
      pods: [aMarkedPod(0, 'r1'), aMarkedPod(1, 'r1', ...marks)],
      hookRuns: [aRunOf(1, DRAINED, 'Successful')],
      ...changes,
    });
  const movesOf = (marks: Mark[], changes: Changes) =>
    planFor(marks, changes).moves.filter(({ pod }) => pod === 'lobby-1');

  it('has its running post-update hook replaced when a scale-in drains it', () => {
    const scaleIn = { spec: { replicas: 1, preDeleteUpdateStrategy: DRAIN }, hookTemplates, ...allow('r1') };
    expect(movesOf([UPDATED], { ...scaleIn, hookRuns: [aRunOf(1, UPDATED, 'Running')] })).toMatchObject([
      { act: 'mark', mark: { kind: 'scale-in' }, postUpdateMark: { attempt: '100' } },
    ]);
  });

  it.each<[string, Changes, string]>([
    ['a rollback', ROLLED_BACK, 'unmark'],
    ['an abort', allow('r1'), 'unmark'],
    ['an abort after its hook failed', { ...allow('r1'), hookRuns: [aRunOf(1, DRAINED, 'Failed')] }, 'unmark'],
    ['a pause', allow('r2', 0, true), 'unmark'],
    ['a raised partition', allow('r2', 2), 'unmark'],
    ['a suspension', SUSPENDED, 'unmark'],
    ['a switch to OnDelete', { type: 'OnDelete' }, 'unmark'],
    ['a rollback that deleted the canceled revision', { ...ROLLED_BACK, revisions: [revision('r1', 1)] }, 'unmark'],
    ['a switch to hot patches', { type: 'HotPatchUpdate' }, 'patch-images'],
    [
      'a template that needs no restart',
      { revisions: [revision('r1', 1), revision('r2', 2, 'game:r1')] },
      'patch-metadata',
    ],
    [
      'a switch to recreation',
      { type: 'RollingUpdate', spec: { preDeleteUpdateStrategy: DRAIN }, hookTemplates },
      'mark',
    ],
  ])('is due for its post-update hook after %s', (_title, changes, act) => {
    const postUpdateMark = { kind: 'updated', attempt: '100', after: 'leave' };
    expect(movesOf([DRAINED], changes)).toMatchObject([{ act, postUpdateMark }]);
  });

  it('includes one drained by a pre-delete hook in place of the pre-update hook', () => {
    const spec = { preInplaceUpdateStrategy: {}, preDeleteUpdateStrategy: DRAIN };
    const { gate: _, ...mark } = DRAINED;
    expect(movesOf([mark], { ...ROLLED_BACK, spec })[0]).toHaveProperty('postUpdateMark');
  });

  it('includes one whose deletion was canceled, for a scale-in or an update', () => {
    const spec = { preDeleteUpdateStrategy: DRAIN };
    const { gate: _, ...recreate } = DRAINED;
    const undone = [{ act: 'unmark', postUpdateMark: { after: 'leave', kind: 'updated' } }];
    expect(movesOf([recreate], { ...ROLLED_BACK, spec, type: 'RollingUpdate' })).toMatchObject(undone);
    const scaleIn = { kind: 'scale-in', attempt: '90', hookRun: 'leave' } as const;
    expect(movesOf([scaleIn], { ...ROLLED_BACK, spec })).toMatchObject(undone);
  });

  it('gets no mark if there is no post-update hook', () => {
    const moves = movesOf([DRAINED], { ...ROLLED_BACK, spec: { postInplaceUpdateStrategy: {} } });
    expect(moves.map((move) => [move.act, 'postUpdateMark' in move])).toEqual([['unmark', false]]);
  });

  it('keeps a rollback from completing until the hook has passed', () => {
    const reached = [[DRAINED], [RESTORED], []].map((marks) => planFor(marks, ROLLED_BACK).reached);
    expect(reached).toEqual([false, false, true]);
  });

  it.each([
    ['a rollback', ROLLED_BACK],
    ['a pause', allow('r2', 0, true)],
    ['a suspension', SUSPENDED],
  ])(
    'runs the hook during %s, with the containers of the canceled update, and reports its failure',
    (_title, changes) => {
      expect(movesOf([RESTORED], changes)).toMatchObject([{ act: 'mark', template: 'join', mark: RESTORED }]);
      const failed = { ...changes, hookRuns: [aRunOf(1, RESTORED, 'Failed')] };
      expect(planFor([RESTORED], failed).blockers.at(-1)).toMatchObject({
        reason: 'PostInplaceHookFailed',
        pod: 'lobby-1',
      });
      expect(movesOf([RESTORED], { ...failed, gates: { retriedAtMs: NOW } })).toMatchObject([
        { mark: { isRetry: true, containers: ['game'] } },
      ]);
    },
  );

  it('runs the hook only after the canceled pre-update hook has ended', () => {
    const running = aRunOf(1, DRAINED, 'Running');
    expect(movesOf([RESTORED], { ...ROLLED_BACK, hookRuns: [running] })).toMatchObject([
      { act: 'end-hook', hookRun: 'leave' },
    ]);
    const terminating = { ...running, spec: { ...running.spec, terminate: true } };
    expect(movesOf([RESTORED], { ...ROLLED_BACK, hookRuns: [terminating] })).toEqual([]);
  });

  it('cancels a running post-update hook when it is drained again, and starts none meanwhile', () => {
    expect(movesOf([RESTORED], { hookRuns: [aRunOf(1, RESTORED, 'Running')] })).toMatchObject([
      { act: 'mark', template: 'leave', postUpdateMark: { attempt: '100' } },
    ]);
    expect(movesOf([DRAINED, UPDATED], { hookRuns: [aRunOf(1, DRAINED, 'Running')] })).toEqual([]);
  });

  it('keeps a pending post-update hook through a hot patch', () => {
    expect(movesOf([DRAINED, RESTORED], { type: 'HotPatchUpdate' })).toMatchObject([
      { isHot: true, postUpdateMark: { containers: ['game'] } },
    ]);
  });
});
