/** Seeded edits, scaling, commands and controller kills, beside the native controller. `SEED` sets the first seed. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { APPROVING_VERBS } from '../../../core/rollout/approval.ts';
import { Random } from '../../model/random.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, rolling } from '../../support/fixtures/deployments.ts';
import { checkChanges, recordChanges } from './change-log.ts';
import { imageOf, observe, useDeployments } from './fixture.ts';

const FIRST_SEED = Number(process.env.SEED ?? 1);
const SEQUENCES = 8;
const ACTIONS = 40;
/** Sequences in each run that also kill the controller, once. */
const KILLERS = 3;
const PARTITIONS = [80, 40, 0];
const WEIGHTED_ACTIONS = [
  'edit',
  'abortCanary',
  'togglePause',
  'scale',
  'scale',
  'scale',
  'command',
  'command',
  'command',
] as const;
const CANARY = { steps: PARTITIONS.map((percent) => ({ partition: `${percent}%`, pause: {} })) };

describe('seeded sequences in the annotation form', () => {
  const cluster = useDeployments('opt-in');
  let restarts = Promise.resolve();

  async function runSequence(seed: number) {
    const random = new Random(seed);
    const pick = <T>(choices: readonly T[]) => random.pick(choices)!;
    const name = `seed-${seed}`;
    const app = observe(cluster.cluster, name);
    const budget = pick([rolling('25%', '25%'), rolling(1, 0), rolling(0, 2), rolling('100%', 0)]);
    await cluster.apply(
      aDeployment(
        name,
        'web:1',
        { replicas: 5, ...budget, revisionHistoryLimit: pick([0, 1, 10]) },
        { ...CANARY, maxSurge: pick([undefined, 1]) },
      ),
    );
    await app.isHeld();
    // A command that does not apply is rejected, and there may be no rollout.
    const send = async (command: string) => {
      // An edit can replace a canary that waits for approval, and an approval must then name its revision.
      const revision = APPROVING_VERBS.includes(command) ? readRecord(await app.read())?.to : undefined;
      await cluster.temporal.workflow
        .getHandle(`deployment/default/${name}/rollout`)
        .executeUpdate(command, { args: [{ revision }] })
        .catch(() => undefined);
    };
    const setImage = (image: string) =>
      app.patch({ spec: { template: { spec: { containers: [{ name: 'web', image }] } } } });
    const isSettled = () =>
      eventually(`${name} waits`, app.read, {
        until: (seen) => {
          const record = readRecord(seen);
          const { pause, phase } = record?.last?.view ?? {};
          const isWaiting =
            record === undefined ||
            pause !== undefined ||
            phase === 'Aborted' ||
            seen.spec.replicas === 0 ||
            seen.spec.paused === true;
          const { observedGeneration, availableReplicas = 0 } = seen.status ?? {};
          return (
            isWaiting &&
            observedGeneration === seen.metadata.generation &&
            (seen.spec.paused || pause?.reason === 'PausedByUser' || availableReplicas >= seen.spec.replicas)
          );
        },
      });
    const actions = {
      edit: () => setImage(`web:${pick([1, 2, 3, 4, 5])}`),
      scale: () => app.patch({ spec: { replicas: pick([0, 0, 1, 1, 2, 5, 10]) } }),
      async abortCanary() {
        await app.patch({ spec: { paused: false } });
        await actions.edit();
        await isSettled();
        await send('abort');
      },
      togglePause: () => app.patch({ spec: { paused: pick([true, false, false]) } }),
      command: () => send(pick(['abort', 'abort', 'resume', 'resume', 'resume', 'retry', 'pause'])),
    };
    const killAt = seed - FIRST_SEED < KILLERS ? 5 + 11 * (seed - FIRST_SEED) : -1;
    for (let index = 0; index < ACTIONS; index += 1) {
      await actions[pick(WEIGHTED_ACTIONS)]();
      if (index === killAt) restarts = restarts.then(() => cluster.controller.restart('SIGKILL'));
      if (pick([true, true, false])) await isSettled();
    }
    await app.patch({ spec: { replicas: 3, paused: false } });
    await setImage('web:9');
    await eventually(`${name} is promoted`, async () => {
      await send('promote');
      return (await app.sets()).some((set) => imageOf(set) === 'web:9' && set.spec.replicas === 3);
    });
    await app.hasPods('web:9=3/3');
    await app.isDone();
    return name;
  }

  test('start no pod of an aborted revision, keep the partition, and keep the stable ReplicaSet', async () => {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const changesOf = await recordChanges(cluster.cluster, 'default', stop.signal);
    const names = await Promise.all(Array.from({ length: SEQUENCES }, (_, index) => runSequence(FIRST_SEED + index)));
    await restarts;
    const results = names.map((name) => checkChanges(changesOf(name), PARTITIONS));
    expect(results.flatMap(({ violations }) => violations)).toEqual([]);
    for (const count of ['canaryGrowths', 'aborts', 'deletions'] as const)
      expect(
        results.reduce((total, result) => total + result[count], 0),
        count,
      ).toBeGreaterThan(5);
    expect(await cluster.kubectl('get', 'events', '--field-selector=reason=PolicyBypassed', '--output=name')).toBe('');
  });
});
