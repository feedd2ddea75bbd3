import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { exposePlayers } from './players.ts';

test.each([
  ['full', 'kind="GameDeployment",namespace="default",name="lobby"'],
  ['small', 'kind="GameDeployment"'],
] as const)('in the %s mode, the gauges last as long as the replica counts', async (mode, labels) => {
  const registry = new Registry();
  const totals = [
    { workload: aWorkload(), occupied: [], players: 7, servers: { starting: 0, empty: 1, occupied: 2, silent: 0 } },
  ];
  exposePlayers({ registry, mode }, () => totals);
  expect((await registry.metrics()).split('\n')).toEqual(
    expect.arrayContaining([
      `holdfast_players{${labels}} 7`,
      `holdfast_player_servers{${labels},state="occupied"} 2`,
      `holdfast_player_servers{${labels},state="silent"} 0`,
    ]),
  );
  totals.length = 0;
  expect(await registry.metrics()).not.toMatch(/^holdfast/m);
});
