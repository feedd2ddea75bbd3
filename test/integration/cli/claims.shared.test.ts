/** The main path of claims in the CLI. The full tier has the errors, and the plans of other edits. */
import { beforeAll, expect, test } from 'vitest';
import { claimDataOf } from '../../../core/claims/claim.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { runPlan } from '../plan/fixture.ts';
import { aFleet, createMatchmaker, type Matchmaker, untilFleet } from './match-fleet.ts';

const cluster = useSharedOperator('gamedeployments,pods');
let matchmaker: Matchmaker;

beforeAll(async () => {
  matchmaker = await createMatchmaker(cluster);
});

test('a claimant takes a pod, which plan and get show as left alone by a rollout, and releases it', async () => {
  await cluster.apply(aFleet('match', 21_000));
  await untilFleet(cluster, 'match', { free: 2 });

  const claim = await matchmaker.claim('match', 'm-1');
  const { spec } = await cluster.get(`pod/${claim.pod}`);
  const { status } = await cluster.get(`node/${spec.nodeName}`);
  const port = spec.containers[0].ports[0].hostPort;
  expect(claim).toMatchObject({ id: 'm-1', isNew: true, ports: { players: port }, addresses: status.addresses });
  const again = await matchmaker.run('claim', 'gd', 'match', '--id', 'm-1');
  expect(again.stdout).toContain(`pod/${claim.pod} already claimed as m-1\n  port players ${port}\n`);
  await untilFleet(cluster, 'match', { free: 2, claimed: 1 });

  const edited = aFleet('match', 21_000, {}, 'game:2');
  const plan = await runPlan(cluster, edited);
  expect(plan.stdout).toContain('gamedeployment/match: recreates 2 pods');
  expect(plan.stdout).toContain('1 claimed pod alone');
  expect(plan.stdout).not.toContain(claim.pod);

  await cluster.apply(edited);
  await cluster.holdfast('status', 'gd/match');
  const summary = '2 free, 1 claimed (1 on old revisions)';
  await expect.poll(() => cluster.holdfast('get', 'gd')).toContain(summary);
  const page = await cluster.holdfast('get', 'gd/match');
  expect(page).toContain('2/2 updated and ready');
  expect(page).toMatch(new RegExp(`m-1 +${claim.pod} .*port players ${port}`, 's'));

  expect(await matchmaker.run('unclaim', 'gd/match', '--id', 'm-1')).toMatchObject({
    code: 0,
    stdout: `pod/${claim.pod} unclaimed\n`,
  });
  await untilFleet(cluster, 'match', { free: 2, claimed: 0 });
});

test('a claimant chooses a passthrough server by selectors, and gives it data that ends with the claim', async () => {
  const hostPorts = [{ name: 'players', from: 21_500, to: 21_599, passthrough: true }];
  // Without room for a replacement, the released pod is not scaled in.
  await cluster.apply(aFleet('duel', 0, { hostPorts, fleet: { maxPods: 2 } }));
  await untilFleet(cluster, 'duel', { free: 2 });
  const pods: Pod[] = (await cluster.get('pods', '--selector=app=duel')).items;
  const { name } = pods[0]!.metadata;
  await cluster.kubectl('label', 'pod', name, 'map=harbor');

  expect(await matchmaker.run('claim', 'gd/duel', '--id=d-1', '-l', 'map=desert')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('has no free pod that matches "map=desert": 2 with other labels are free'),
  });
  const data = '{"map":"harbor","roster":["Zoë"]}';
  const claim = await matchmaker.claim(
    'duel',
    'd-1',
    '--data',
    data,
    '-l',
    'map=desert',
    '-l',
    'map in (harbor)',
    '-l',
    '',
  );
  expect(claim).toMatchObject({ pod: name, data });
  const pod = await cluster.get(`pod/${name}`);
  const { players } = claim.ports;
  expect(claimDataOf(pod)).toBe(data);
  expect(pod.spec.containers[0].ports).toMatchObject([{ containerPort: players, hostPort: players }]);

  expect(await matchmaker.run('unclaim', 'gd/duel', '--id=d-1')).toMatchObject({ code: 0 });
  expect(claimDataOf(await cluster.get(`pod/${name}`))).toBeUndefined();
});
