import { describe, expect, it } from 'vitest';
import { aPermit } from '../../test/support/fixtures/pods.ts';
import type { Mark } from '../pods/marks.ts';
import type { Move, UnresolvedWrite } from './plan/types.ts';
import { waveEvents } from './wave-events.ts';

const item = (pod: string) => ({ pod, uid: `uid-${pod}`, resourceVersion: '1', reason: 'test', permit: aPermit() });
const remove = (pod: string, more: object = {}): Move => ({ act: 'delete', ...item(pod), spends: true, ...more });
const mark = (kind: Mark['kind']): Move => ({
  ...{ act: 'mark', ...item('a'), template: 'drain' },
  mark: { kind, attempt: '1', hookRun: 'run' },
});
const patch = (more: object = {}): Move => ({
  ...{ act: 'patch-images', ...item('a'), revision: 'r2', spends: true },
  ...more,
});
const closing: Move = { act: 'close-gate', ...item('a'), revision: 'r2', thenPatch: true, spends: true };
const creating: Move = { act: 'create', pod: 'a', revision: 'r2', reason: 'test' };

const DONE = { done: 1, unresolved: [] };
const eventsFor = (moves: Move[]) => waveEvents(moves, [DONE]).map(({ reason, message }) => `${reason}: ${message}`);

describe('waveEvents, with the event reasons of the BCS operators', () => {
  it.each<[Move, string[]]>([
    [creating, ['SuccessfulCreate: Created pod a']],
    [
      { ...creating, claims: ['data-a'] } as Move,
      ['SuccessfulCreate: Created the missing claims of pod a', 'SuccessfulCreate: Created pod a'],
    ],
    [remove('a'), ['SuccessfulDelete: Deleted pod a']],
    [remove('a', { cause: 'update' }), ['SuccessfulUpdatePodReCreate: Deleted pod a for the update']],
    [remove('a', { cause: 'failed' }), ['RecreatingFailedPod: Deleted pod a, which will not run again']],
    [remove('a', { force: true }), ['SuccessfulForce Delete: Force-deleted pod a']],
    [closing, ['UpdatingPodInPlace: Started the in-place update of pod a']],
    [patch(), []],
    [patch({ isHot: true }), ['SuccessfulUpdatePodHotPatch: Hot-patched the images of pod a']],
    [
      { act: 'patch-metadata', ...item('a'), revision: 'r2' },
      ['SuccessfulUpdatePodInPlace: Changed labels and annotations of pod a'],
    ],
    [{ act: 'open-gate', ...item('a') }, ['SuccessfulUpdatePodInPlace: Opened the readiness gate of pod a']],
    [mark('scale-in'), ['HookAsked: Started the lifecycle hook of pod a']],
    [mark('updated'), ['SuccessfulCreatePostHookRun: Started the post-update hook of pod a']],
  ])('describes a successful $act move (%#)', (move, want) => {
    expect(eventsFor([move])).toEqual(want);
  });

  it('emits one event per type of move and truncates the list of pods', () => {
    const moves = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((pod) => remove(pod, { cause: 'update' }));
    expect(eventsFor([...moves, remove('h')])).toEqual([
      'SuccessfulDelete: Deleted pod h',
      'SuccessfulUpdatePodReCreate: Deleted 7 pods: a, b, c, d, e and 2 more for the update',
    ]);
  });

  const rejected = (move: Move, outcome: UnresolvedWrite['outcome'] = 'refused') => ({
    done: 0,
    unresolved: [{ act: move.act, pod: move.pod, outcome }],
    refusal: 'it was rejected',
  });

  it.each<[string, Move]>([
    ['FailedCreate', creating],
    ['FailedDelete', remove('a')],
    ['FailedUpdatePodReCreate', remove('a', { cause: 'update' })],
    ['FailedUpdatePodInPlace', closing],
    ['FailedUpdatePodHotPatch', patch({ isHot: true })],
    ['FailedCreatePostHookRun', mark('updated')],
    ['MoveRefused', { act: 'fence', ...item('a') }],
  ])('reports a rejected move as %s', (reason, move) => {
    expect(waveEvents([move], [rejected(move)])).toEqual([{ type: 'Warning', reason, message: 'it was rejected' }]);
  });

  it('omits rejected and unresolved moves from success events, and reports only the first rejection', () => {
    const [one, two, three] = [remove('a'), remove('b'), remove('c')];
    const results = [{ done: 1, unresolved: [] }, rejected(one), rejected(two), { ...rejected(three, 'unknown') }];
    expect(waveEvents([one, two, three, remove('d')], results).map(({ message }) => message)).toEqual([
      'Deleted pod d',
      'it was rejected',
    ]);
  });
});
