/** The messages of a Release and its members, on real servers. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { aMember, aRelease, listOf, ringStage, serveCheck, untilRelease } from '../release/fixture.ts';
import { notifierIn, receiveEvents, summarize } from './fixture.ts';

const operator = useSharedOperator('notifiers,releases,gamedeployments,events');
const other = useSharedOperator('releases,deployments,events');

const STAGES = [
  ringStage('test', { maxConcurrent: 2, hook: { templateName: 'check' }, pause: {}, onFailure: 'abort' }),
  ringStage('live'),
];
const RINGS = { a: 'test', b: 'test', c: 'live' };

const members = (version: string): object[] =>
  Object.entries(RINGS).map(([name, ring]) => aMember(name, { release: 'shards', ring, version }));

test('a Release sends its abort, pause and completion once, and its members only failures', async () => {
  const receiver = await startReceiver();
  const apply = (version: string) => operator.apply(listOf([...members(version), aRelease('shards', version, STAGES)]));
  let seen = 0;
  const receive = async (count: number) => {
    const events = (await receiveEvents(receiver, seen + count)).slice(seen);
    seen += events.length;
    return events;
  };
  await notifierIn(operator.cluster, operator.namespace).connect(receiver);
  await operator.apply(await serveCheck((version) => version !== '2'));
  await apply('1');
  expect(summarize(await receive(1))).toEqual(['release/shards release.completed ReleaseCompleted']);

  await apply('2');
  expect(summarize(await receive(3)).sort()).toEqual([
    'gamedeployment/a rollout.aborted RolloutAborted',
    'gamedeployment/b rollout.aborted RolloutAborted',
    'release/shards release.aborted ReleaseAborted',
  ]);

  await apply('3');
  expect(await receive(1)).toMatchObject([
    {
      type: 'dev.holdfast.release.paused',
      data: {
        stage: 'test',
        version: '3',
        command: `holdfast resume release/shards -n ${operator.namespace} --version 3 --stage test --waiting-for PausedByStage`,
      },
    },
  ]);
  await operator.holdfast('resume', 'release/shards');
  expect(summarize(await receive(1))).toEqual(['release/shards release.completed ReleaseCompleted']);

  await apply('4');
  await untilRelease(operator, 'shards', 'PausedByStage');
  await receive(1);
  await operator.kubectl('delete', 'release/shards');
  expect(summarize(await receive(3)).sort()).toEqual(
    Object.keys(RINGS).map((name) => `gamedeployment/${name} rollout.failed ReleaseDeleted`),
  );
});

test('a reverted member is a failure, whose message suggests only the rollback', async () => {
  const receiver = await startReceiver();
  await notifierIn(other.cluster, other.namespace).connect(receiver, { events: ['Failed'] });
  for (const [version, reason] of Object.entries({ 1: 'ReleaseCompleted', 2: 'PausedByStage' })) {
    const member = aMember('web', { release: 'r', ring: 'test', version, kind: 'Deployment' });
    await other.apply(listOf([member, aRelease('r', version, [ringStage('test', { pause: {} })])]));
    await untilRelease(other, 'r', reason);
  }
  await other.holdfast('rollback', 'deployment/web');
  const args = ['rollback', 'release/r', '-n', other.namespace, '--version', '2'];
  await receiveEvents(receiver, 1);
  await other.holdfast(...args);
  await untilRelease(other, 'r', 'ReleaseCompleted');
  expect((await receiveEvents(receiver, 1)).map(({ data }) => data)).toMatchObject([
    {
      reason: 'MemberReverted',
      message: expect.not.stringContaining('holdfast'),
      command: `holdfast ${args.join(' ')}`,
    },
  ]);
});
