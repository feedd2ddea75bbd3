import { expect, test } from 'vitest';
import { PLAYERS_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { buildRestartRequest } from '../admission/requests.ts';
import { awaitsTurn } from './restart-turn.ts';

const NOW = Date.parse('2030-01-01T00:00:00Z');

function toPod(state: string, index: number): Pod {
  const time = new Date(state === 'broken' ? NOW - 3_600_000 : NOW).toISOString();
  const labels = { [PLAYERS_LABEL]: state === 'occupied' ? state : 'empty' };
  const metadata = { name: `world-${index}`, uid: `${index}`, labels, creationTimestamp: time };
  const conditions = [{ type: 'Ready', status: ['starting', 'broken'].includes(state) ? 'False' : 'True' }];
  const pod = { metadata, spec: { containers: [] }, status: { phase: 'Running', conditions } } as Pod;
  if (['empty', 'occupied', 'named'].includes(state))
    pod.metadata.annotations = buildRestartRequest(pod, { cause: 'Restart', takesTurns: state !== 'named' });
  if (state === 'stopping') pod.metadata.deletionTimestamp = time;
  return pod;
}

test.each([
  ['empty empty empty', [1, 2]],
  ['occupied empty empty', [2]],
  ['stopping empty occupied named', [1]],
  ['starting empty', [1]],
  ['back empty', []],
  ['broken empty', []],
])('among the servers %s, these wait: %j', (states, expected) => {
  const pods = states.split(' ').map(toPod);
  expect(pods.flatMap((pod, index) => (awaitsTurn(pod, pods, NOW) ? index : []))).toEqual(expected);
});
