import { expect, it } from 'vitest';
import { pods } from '../../../test/support/fixtures/pods.ts';
import { makeInput, makeView, NOW_MS } from '../../../test/support/fixtures/status.ts';
import { toMember } from '../../release/member.ts';
import type { RolloutView } from '../../rollout/types.ts';
import { RELEASE_LABEL } from '../../well-known-keys.ts';
import { computeStatus } from './status.ts';

const WAITING = makeView({
  release: { name: 'shards', gate: 'Waiting' },
  pause: { reason: 'PausedByRelease', startedAtMs: NOW_MS },
});
const ADMITTED = makeView({ release: { name: 'shards', gate: 'Admitted' } });

it.for<[string, string, RolloutView | null]>([
  ['lobby-bad', 'Pending', null],
  ['lobby-bad', 'Waiting', WAITING],
  ['lobby-bad', 'Updating', ADMITTED],
  ['lobby-new', 'Failed', ADMITTED],
])('with a failed post-update hook at %s, a member that returns to lobby-new is %s', ([revision, state, view]) => {
  const failed = pods(1, revision);
  const blockers = [{ reason: 'PostInplaceHookFailed' as const, message: 'It failed.', pod: failed[0]!.metadata.name }];
  const input = makeInput({ blockers, counts: { updated: 4 }, planInput: { pods: failed } }, { view });
  const { workload } = input.planInput;
  workload.metadata.labels = { [RELEASE_LABEL]: 'shards' };
  const object = { ...workload, status: computeStatus(input) };
  expect(toMember('local', { object, replicaSets: [] }).state).toBe(state);
});
