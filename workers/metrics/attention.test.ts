import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { exposeAttention } from './attention.ts';

const LOBBY = 'holdfast_needs_attention_seconds{kind="GameDeployment",namespace="games",name="lobby"';

test.each([
  [{ reason: 'PodsFailing' }, [`${LOBBY},reason="PodsFailing",needs="repair"} 60`]],
  [{ reason: 'PausedByUser' }, [`${LOBBY},reason="PausedByUser",needs="decision"} 60`]],
  [{ reason: 'PodsFailing', lastTransitionTime: undefined }, [`${LOBBY},reason="PodsFailing",needs="repair"} 0`]],
  [{ reason: 'Unschedulable', status: 'Unknown' }, []],
  [{ reason: 'PausedByCanaryPauseStep', type: 'Paused' }, []],
])('the condition %j gives %j', async (fields, lines) => {
  const condition = { type: 'NeedsAttention', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z', ...fields };
  const metadata = { namespace: 'games', name: 'lobby' };
  const registry = new Registry();
  exposeAttention(
    registry,
    () => [{ kind: 'GameDeployment', metadata, status: { conditions: [condition as never] } }],
    () => Date.UTC(2026, 0, 1, 0, 1),
  );
  expect((await registry.metrics()).match(/^holdfast_.*/gm) ?? []).toEqual(lines);
});
