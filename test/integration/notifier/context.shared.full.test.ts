/** What a channel learns about a Release: where, which version and stage, and what is safe to run next. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { notifierIn } from './fixture.ts';

const operator = useSharedOperator('notifiers,releases,gamedeployments,deployments,events');

const release = (version: string) => aRelease('r', version, [ringStage('test', { pause: {} }), ringStage('live')]);
const members = (version: string) => [
  aMember('t', { release: 'r', ring: 'test', version }),
  aMember('l', { release: 'r', ring: 'live', version }),
];

test('each message comes once, names the cluster, and does not suggest an aborted version', async () => {
  const receiver = await startReceiver();
  const toLine = ({ body }: { body: string }): string => {
    const [headline, , ...rest] = [...body.matchAll(/"plain_text","text":"(.*?)","emoji"/g)].map((match) => match[1]);
    return [headline, ...rest]
      .join(' | ')
      .replaceAll(operator.namespace, 'ns')
      .replace(/ \| (Step|Member) .*/, '');
  };
  const expected: string[] = [];
  const receive = (...lines: string[]) => {
    expected.push(...lines.map((line) => `[eu-1] ${line}`));
    return expect.poll(() => receiver.requests.map(toLine).sort()).toEqual(expected.toSorted());
  };
  const wholeRun = (subject: string) => [
    `${subject} started | Version 1`,
    `${subject} passed a stage | Version 1 | Stage test`,
    `${subject} passed a stage | Version 1 | Stage live`,
    `${subject} completed | Version 1`,
  ];
  await notifierIn(operator.cluster, operator.namespace).connect(receiver, {
    format: 'Slack',
    clusterName: 'eu-1',
    events: ['Started', 'StagePassed', 'Paused', 'Failed', 'Aborted', 'Completed'],
  });
  await operator.apply(listOf([...members('1'), release('1')]));
  await receive(...wholeRun('Release ns/r'));

  await operator.apply(listOf(members('2')));
  await untilRelease(operator, 'r', 'VersionMismatch');
  await operator.apply(release('2'));
  await receive(
    'Release ns/r started | Version 2',
    'Release ns/r is paused | Next: holdfast resume release/r -n ns --version 2 --stage test --waiting-for PausedByStage | Version 2 | Stage test',
  );

  await operator.holdfast('abort', 'release/r');
  await receive(
    'Release ns/r was aborted | Next: holdfast rollback release/r -n ns --version 2 | Version 2 | Stage test',
    'GameDeployment ns/t was aborted | Next: holdfast get gamedeployment/t -n ns',
  );

  await operator.holdfast('rollback', 'release/r', '--version', '2');
  await receive(...wholeRun('The rollback of Release ns/r'));
  expect(receiver.requests.map(({ body }) => body).join()).not.toMatch(/retry|skip|again/);
});
