import { describe, expect, it } from 'vitest';
import {
  adoptHookCommands,
  findHookCommandRejection,
  findNoOpRejection,
  pruneHookCommands,
  recordHookCommand,
  recordSpecRetry,
  toStoredCommands,
} from './hook-commands.ts';
import { newWorkloadState, type RolloutLink } from './state.ts';

const open = { isOpen: true } as RolloutLink;

describe('lifecycle hook commands', () => {
  it('are recorded with a timestamp, for all pods or for one', () => {
    const state = newWorkloadState();
    expect(recordHookCommand(state, 'retry', { by: 'ana' }, 10)).toBe('failed hooks of all pods will be retried');
    expect(recordHookCommand(state, 'skip', { pod: 'a', reason: 'empty' }, 20)).toBe(
      'failed hooks of pod a will be skipped',
    );
    recordHookCommand(state, 'retry', { pod: 'a' }, 30);
    recordHookCommand(state, 'abort', { pod: 'b' }, 40);
    expect(state.hookCommands).toEqual({
      retriedAtMs: 10,
      pods: { a: { skippedAtMs: 20, retriedAtMs: 30 }, b: { abortedAtMs: 40 } },
    });
    expect(state.notices[0]).toBe('retry by ana: failed hooks of all pods will be retried');
    expect(state.notices[1]).toBe('skip (empty): failed hooks of pod a will be skipped');
  });

  it('pass to a new run, which may have got one already', () => {
    const [lost, rebuilt] = [newWorkloadState(), newWorkloadState()];
    lost.hookCommands.target = { revision: 'r2', sinceMs: 5 };
    expect(toStoredCommands(lost.hookCommands)).toBeUndefined();
    recordHookCommand(lost, 'retry', {}, 10);
    recordHookCommand(lost, 'abort', { pod: 'a' }, 20);
    recordHookCommand(rebuilt, 'skip', { pod: 'a' }, 30);
    adoptHookCommands(rebuilt, toStoredCommands(lost.hookCommands));
    expect(rebuilt.hookCommands).toEqual({ retriedAtMs: 10, pods: { a: { abortedAtMs: 20, skippedAtMs: 30 } } });
  });

  it('are kept for the last 100 pods', () => {
    const state = newWorkloadState();
    for (let at = 0; at < 101; at += 1) recordHookCommand(state, 'skip', { pod: `pod-${at}` }, at);
    recordHookCommand(state, 'skip', { pod: 'pod-1' }, 200);
    recordHookCommand(state, 'skip', { pod: 'new' }, 201);
    const names = Object.keys(state.hookCommands.pods ?? {});
    expect([names.length, names.at(-1), names.includes('pod-1'), names.includes('pod-2')]).toEqual([
      100,
      'new',
      true,
      false,
    ]);
  });

  it('are pruned once their pod is gone, unless they are recent', () => {
    const state = newWorkloadState();
    for (const [pod, at] of [
      ['gone', 10],
      ['there', 10],
      ['new', 30_000],
    ] as const)
      recordHookCommand(state, 'skip', { pod }, at);
    recordHookCommand(state, 'retry', {}, 40);
    pruneHookCommands(state, { asOfMs: 70_000 });
    expect(Object.keys(state.hookCommands.pods ?? {})).toEqual(['gone', 'there', 'new']);
    pruneHookCommands(state, { idleWords: ['gone', 'new', 'never'], asOfMs: 70_000 });
    expect(state.hookCommands).toEqual({
      retriedAtMs: 40,
      pods: { there: { skippedAtMs: 10 }, new: { skippedAtMs: 30_000 } },
    });
    pruneHookCommands(state, { idleWords: ['there', 'new'], asOfMs: 100_000 });
    expect(state.hookCommands).toEqual({ retriedAtMs: 40 });
  });

  it('retry and skip are rejected if no hook failure has been observed', () => {
    const state = newWorkloadState();
    expect(findNoOpRejection(state, 'skip')).toMatch(/^Nothing to skip: no lifecycle hook had failed/);
    state.sent.blockers = 'GateWaiting,PodsNotReady';
    expect(findNoOpRejection(state, 'retry')).toMatch(/^Nothing to retry/);
    expect(findNoOpRejection(state, 'abort')).toBeUndefined();
    for (const reason of ['GateFailed', 'PostInplaceHookFailed']) {
      state.sent.blockers = `${reason},GateWaiting`;
      expect(findNoOpRejection(state, 'retry')).toBeUndefined();
    }
  });

  it('abort without a pod is rejected while a rollout is open', () => {
    const state = newWorkloadState();
    expect(findHookCommandRejection(state, 'abort', {})).toBeUndefined();
    state.rollout = open;
    expect(findHookCommandRejection(state, 'abort', {})).toMatch(/^A rollout is open/);
    expect(findHookCommandRejection(state, 'abort', { pod: 'a' })).toBeUndefined();
    expect(findHookCommandRejection(state, 'retry', {})).toBeUndefined();
  });
});

describe('retry: true in the spec', () => {
  it('retries that hook once each time it changes to true', () => {
    const state = newWorkloadState();
    const [preDelete, postUpdate] = ['preDeleteUpdateStrategy', 'postInplaceUpdateStrategy'];
    const timestamps = [[], [preDelete], [preDelete], [preDelete, postUpdate], [postUpdate], [], [preDelete]].map(
      (retried, at) => {
        recordSpecRetry(state, { retried }, at);
        const { predelete, postinplace } = state.hookCommands.hooks ?? {};
        return [predelete?.retriedAtMs, postinplace?.retriedAtMs];
      },
    );
    expect(timestamps).toEqual([[], [1], [1], [1, 3], [1, 3], [1, 3], [6, 3]].map(([a, b]) => [a, b]));
    expect(state.hookCommands.retriedAtMs).toBeUndefined();
  });

  it('is ignored at the first observation, because a terminated run may already have applied it', () => {
    const state = newWorkloadState();
    recordSpecRetry(state, { retried: ['preDeleteUpdateStrategy'] }, 1);
    expect(state.hookCommands).toEqual({});
    recordSpecRetry(state, { retried: ['preDeleteUpdateStrategy', 'preInplaceUpdateStrategy'] }, 2);
    expect(state.hookCommands.hooks).toEqual({ preinplace: { retriedAtMs: 2 } });
  });
});
