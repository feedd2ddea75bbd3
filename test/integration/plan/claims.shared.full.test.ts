/** Compares the plans for a fleet with what the controller then does. */
import { beforeAll, expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aFleet, createMatchmaker, type Matchmaker, untilFleet } from '../cli/match-fleet.ts';
import {
  aConfigMap,
  aManifest,
  countPlannedWrites,
  countWrites,
  markAuditLog,
  planBothWays,
  readPodWrites,
  runPlan,
  writeChart,
} from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods');
let matchmaker: Matchmaker;

beforeAll(async () => {
  matchmaker = await createMatchmaker(cluster);
});

async function claimOne(name: string): Promise<string> {
  await untilFleet(cluster, name, { free: 2 });
  const { pod } = await matchmaker.claim(name, 'a');
  await untilFleet(cluster, name, { free: 2, claimed: 1 });
  return pod;
}

test.each([
  ['recreated', {}, 'game:2', 2],
  ['in-place', { updateStrategy: { type: 'InplaceUpdate' } }, 'game:2', 2],
  ['smaller', { fleet: { maxPods: 2 } }, 'game:1', 1],
  ['former', { fleet: undefined }, 'game:2', 0],
  ['renumbered', { hostPorts: [{ name: 'players', from: 21_400, to: 21_409 }] }, 'game:1', 2],
  ['passed', { hostPorts: [{ name: 'players', from: 21_410, to: 21_419, passthrough: true }] }, 'game:2', 2],
])('the %s fleet gets the planned writes', async (name, spec, image, free) => {
  await cluster.apply(aFleet(name, 21_300));
  const claimed = await claimOne(name);
  const edited = aFleet(name, 21_300, spec, image);
  const plan = await planBothWays(cluster, edited);
  expect(plan.workload?.claimed).toBe(1);

  const mark = await markAuditLog(cluster);
  await cluster.apply(edited);
  await untilFleet(cluster, name, { free, claimed: 1 });
  await expect
    .poll(async () => countWrites(await readPodWrites(cluster, name, mark)))
    .toEqual(countPlannedWrites(plan));
  expect(Object.values(await readPodWrites(cluster, name, mark)).flat()).not.toContain(claimed);
});

test('a range for a port that the template lacks is an error', async () => {
  const spec = { hostPorts: [{ name: 'players', from: 7000, to: 7001 }] };
  const { code, stderr } = await runPlan(cluster, aManifest('portless', { spec }));
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('spec.hostPorts[0].name') });
});

test('the deletion of a fleet warns of its matches', async () => {
  await cluster.helm(['install', 'c', writeChart(cluster, 'chart', [aFleet('gone', 21_300), aConfigMap('c')])]);
  await claimOne('gone');
  const rendered = await cluster.helm(['template', 'c', writeChart(cluster, 'chart', [aConfigMap('c')])]);
  const { stdout } = await runPlan(cluster, rendered);
  expect(stdout).toContain('gamedeployment/gone with 3 pods\n  warning  This waits for the matches on 1 claimed pod,');
});

test('a policy that forbids host ports blocks their addition', async () => {
  await cluster.apply(aFleet('strict', 0, { hostPorts: undefined }));
  await untilFleet(cluster, 'strict', { free: 2 });
  await cluster.kubectl('label', 'namespace', cluster.namespace, 'pod-security.kubernetes.io/enforce=baseline');
  await expect
    .poll(async () => (await runPlan(cluster, aFleet('strict', 21_300))).stdout)
    .toMatch(/blocked.*hostPort/s);
});
