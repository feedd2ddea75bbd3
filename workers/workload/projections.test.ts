import { expect, test } from 'vitest';
import { playerStateOf, recordAnswer, withMetadata } from '../../core/pods/player-state.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aGamePod } from '../../test/support/fixtures/game-pods.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { podProjection } from './projections.ts';

const answer = (pod: Pod): Pod => withMetadata(pod, recordAnswer(pod, { state: 'empty' }, ['game'], NOW)!);

test("a restarted game's first answer counts as a change, although the label stays", () => {
  const restarted = structuredClone(answer(aGamePod(0, 'starting').build()));
  restarted.status!.containerStatuses![0]!.containerID = 'next';
  const answered = answer(restarted);
  expect([restarted, answered].map(playerStateOf)).toEqual(['starting', 'empty']);
  expect(podProjection(answered)).not.toBe(podProjection(restarted));
});
