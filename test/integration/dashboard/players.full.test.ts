/** What `holdfast get`, `holdfast plan`, the gauge and the dashboard show of the same servers. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { metricsAddressOf } from '../../../tools/devstack/operator.ts';
import { findSeriousViolations, NO_PROBLEMS } from '../../support/browser.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { openGameNode } from '../players/fixture.ts';
import { createUser, useDashboards, VIEWER } from './browser-fixture.ts';
import { link, region, untilText } from './page-parts.ts';

describeWith([CHROMIUM], 'showing players', () => {
  const prepare = async () => ({ controller: ['--hook-allow=127.0.0.0/8'] });
  const cluster = useOperator({ nodes: 1, prepare }, 'gamedeployments,pods');
  const startFor = useDashboards();

  test('every view follows the count, which causes no write to the pod or its workload', async () => {
    const node = await openGameNode(cluster, 'node-1');
    onTestFinished(async () => void (await node.close()));
    const busy = (await node.create('GameDeployment', 'lobby', { replicas: 3 }))[0]!;
    const { name } = busy.metadata;
    await node.join(busy);
    const viewer = await createUser(cluster.stack, 'spectator', { ...VIEWER, namespace: cluster.namespace }).then(
      startFor,
    );
    const { page, problems } = await viewer.open('/');
    await untilText(page.getByRole('main'), /3 of 3 ready 1 player ·/);

    const readVersions = async () =>
      [await node.read(busy), await cluster.get('gamedeployment/lobby')].map(
        ({ metadata }) => metadata.resourceVersion,
      );
    const versions = await readVersions();
    node.serverOf(busy).players = 12;
    await untilText(page.getByRole('main'), /12 players/);
    expect(await readVersions()).toEqual(versions);

    await link(page, 'lobby').click();
    await untilText(region(page, 'Pods'), /2 ready 1 occupied/);
    await untilText(page.getByRole('main'), /Online 12 players/);
    expect(await findSeriousViolations(page)).toEqual([]);
    expect(problems).toEqual(NO_PROBLEMS);

    expect(await cluster.holdfast('get')).toContain('3/3 ready, 12 players');
    expect(await cluster.holdfast('get', 'gd')).toMatch(/PLAYERS\nlobby .* 12\n/);
    expect(await cluster.holdfast('get', 'gd/lobby')).toContain(`Players: 12\nServers: 1 occupied (${name}), 2 empty`);
    const players = { count: 12, silentServers: 0 };
    expect(JSON.parse(await cluster.holdfast('get', '-o', 'json')).items).toMatchObject([{ players }]);
    expect(JSON.parse(await cluster.holdfast('get', 'gd/lobby', '-o', 'json'))).toMatchObject({
      players,
      servers: { occupied: [name] },
    });
    const metrics = await readMetrics(cluster.stack, metricsAddressOf(cluster.controller));
    expect(metrics).toMatch(/^holdfast_players\{.*name="lobby"\} 12$/m);

    const { apiVersion, kind, spec } = await cluster.get('gamedeployment/lobby');
    spec.template.spec.containers[0].image = 'game:2';
    const file = join(cluster.stack.dir, 'lobby.json');
    writeFileSync(file, JSON.stringify({ apiVersion, kind, metadata: { name: 'lobby' }, spec }));
    expect(await cluster.holdfast('plan', '-f', file, '--fail-on=blocked')).toContain(
      `waits for 1 occupied server (${name})`,
    );
  });
});
