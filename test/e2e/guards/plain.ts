/** The example game as a plain Deployment with a PlayerGuard. */
import { expect } from 'vitest';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import { GAME_PORTS, Player } from '../../../tools/devstack/arena/client.ts';
import { gameImage } from '../../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../../tools/devstack/arena/workload.ts';
import { eventually } from '../../support/eventually.ts';
import type { ChartFixture } from '../chart.ts';
import { podsOf } from '../fixture.ts';

export const readGuard = async (cluster: ChartFixture) => (await cluster.get('playerguard/plain')).status;

/** Returns the pod whose update waits, and the player that it waits for. */
export async function startWaitingGuard(cluster: ChartFixture) {
  const { metadata, spec } = gameWorkload('plain') as GameDeployment;
  const { selector, template } = spec;
  const strategy = { type: 'Recreate' };
  const players = { protocol: 'HTTP', port: GAME_PORTS.admin };
  await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector, template, strategy } });
  await cluster.apply({ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec: { selector, players } });
  const readStatus = () => readGuard(cluster);
  await eventually('the server has answered', readStatus, { until: (status) => status.players === 0 });
  const pod = (await podsOf(cluster, 'plain'))[0]!;
  const player = await Player.connect(cluster.stack, pod.status!.podIP!);
  expect(await player.send('version')).toBe('1');
  await cluster.setImage('deployment/plain', gameImage(2));
  const waiting = await eventually('the update waits', readStatus, { until: (status) => status.waiting === 'Update' });
  expect(waiting.conditions).toMatchObject([{ type: 'Protected', status: 'True' }]);
  return { pod, player };
}
