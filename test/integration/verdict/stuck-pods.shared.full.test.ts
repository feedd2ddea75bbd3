/** The controllers reach their verdicts by their own timers, without any event, and take them back after a revert. */
import { expect, test } from 'vitest';
import { readAttention } from '../../../core/outcome/attention.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { notifierIn } from '../notifier/fixture.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';

const operator = useSharedOperator('releases,gamedeployments,gamestatefulsets,deployments,pods');

type Kind = 'GameDeployment' | 'GameStatefulSet' | 'Deployment';
const HUGE = { resources: { requests: { cpu: '4000' } } };

function aWorkload(name: string, kind: Kind, version: string, container: object = {}) {
  const object = aMember(name, {
    release: 'r',
    ring: 'all',
    version,
    kind,
    spec: { replicas: 2, updateStrategy: undefined },
  });
  Object.assign(object.spec.template.spec.containers[0]!, container);
  const labels = name === 'member' ? object.metadata.labels : { team: name };
  return { ...object, metadata: { ...object.metadata, labels } };
}

const fleetAt = (version: string, isBroken: boolean) =>
  listOf([
    aWorkload('huge', 'GameDeployment', version, isBroken ? HUGE : {}),
    aWorkload('shard', 'GameStatefulSet', version, isBroken ? HUGE : {}),
    aWorkload('member', 'GameDeployment', version, isBroken ? HUGE : {}),
    aWorkload('login', 'Deployment', isBroken ? '404' : version),
    aWorkload('fine', 'GameDeployment', '1'),
    aRelease('r', version, [ringStage('all')]),
  ]);

const readFleet = async (...args: string[]) =>
  JSON.parse(await operator.holdfast('get', 'all', '-o', 'json', ...args)).items as Record<string, string>[];
const readStates = async () => (await readFleet()).map(({ name, reason, state }) => `${name} ${reason ?? state}`);
const STEADY = ['r Completed', ...['fine', 'huge', 'login', 'member', 'shard'].map((name) => `${name} Healthy`)];

test('rollouts that cannot go on need attention, in the fleet, the lists, the pages and the Notifier', async () => {
  const receiver = await startReceiver();
  await notifierIn(operator.cluster, operator.namespace).connect(receiver, { events: ['Failed'] });
  await operator.apply(fleetAt('1', false));
  await expect.poll(readStates).toEqual(STEADY);

  await operator.apply(fleetAt('2', true));
  await untilRelease(operator, 'r', 'UpdatingMembers');
  const stuck = [
    'r MembersStuck',
    'huge PodsUnschedulable',
    'login PodsFailing',
    'member PodsUnschedulable',
    'shard PodsUnschedulable',
  ];
  await expect.poll(readStates, { interval: 2_000 }).toEqual([...stuck, 'fine Healthy']);
  const sent = () => receiver.requests.map(({ body }) => JSON.parse(body).data);
  await expect
    .poll(() =>
      sent()
        .map(({ object, reason, needsAttention }) => needsAttention && `${object.name} ${reason}`)
        .sort(),
    )
    .toEqual(stuck.toSorted());

  expect(await operator.holdfast('get', 'gd')).toMatch(
    /huge .* PodsUnschedulable .*cannot be scheduled: .*Insufficient cpu/,
  );
  expect(await operator.holdfast('get', 'deploy/login')).toMatch(/ImagePullBackOff in container game of pod\s+login-/);
  expect(await operator.holdfast('get', 'release/r')).toMatch(/Stuck at gamedeployment\/member: Pod\s+member-/);
  expect(await readFleet('-l', 'team=login')).toMatchObject([{ name: 'login', images: ['game:1', 'game:404'] }]);
  // Helm and Flux must keep waiting, because a node or the image may still arrive.
  const { conditions } = (await operator.get('gamedeployment/huge')).status;
  expect(readAttention(conditions)?.reason).toBe('PodsUnschedulable');
  expect(conditions.map(({ type }: { type: string }) => type)).not.toContain('Stalled');

  await operator.apply(fleetAt('1', false));
  await expect.poll(readStates).toEqual(STEADY);
  expect(sent()).toHaveLength(stuck.length);
});
