import { expect, onTestFinished, test, vi } from 'vitest';
import { type RecordedContainer, recordContainer } from '../../core/pods/in-place/completion.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../../core/well-known-keys.ts';
import { backOff, enter, MatchFixture, type PodChange } from '../../test/support/fixtures/matches.ts';
import { aPod, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { reportLostSaves } from './lost-saves.ts';

useTestClock('manual');

const at = (seconds: number): string => formatRfc3339(NOW + seconds * 1000);

const remove =
  (seconds = 30): PodChange =>
  ({ metadata }) => {
    Object.assign(metadata, { deletionTimestamp: at(seconds), deletionGracePeriodSeconds: seconds });
  };

const patch =
  (image?: string, extra?: RecordedContainer): PodChange =>
  (pod) => {
    const lastContainerStatuses = { game: { ...recordContainer(pod, 'game', undefined, NOW), ...extra } };
    const state = { revision: revisionOf(pod), updateTimestamp: at(0), lastContainerStatuses };
    pod.metadata.annotations![IN_PLACE_STATE_ANNOTATION] = JSON.stringify(state);
    pod.metadata.generation = (pod.metadata.generation ?? 1) + 1;
    if (image !== undefined) pod.spec.containers[0]!.image = image;
  };

const exit =
  (seconds: number, exitCode = 137, reason = 'Error'): PodChange =>
  (pod) => {
    for (const status of pod.status!.containerStatuses!)
      status.state = { terminated: { exitCode, reason, finishedAt: at(seconds), containerID: status.containerID } };
  };

const start: PodChange = (pod) => {
  const status = pod.status!.containerStatuses![0]!;
  Object.assign(status, { lastState: status.state, state: { running: {} }, containerID: `${status.containerID}+` });
};

function lead(hasHelper = false): MatchFixture {
  const fixture = new MatchFixture({ hasHelper });
  onTestFinished(reportLostSaves(fixture.ports));
  return fixture;
}

/** Each list of changes is one write. */
async function warningsAfter(writes: PodChange[][]): Promise<string[]> {
  const fixture = lead();
  for (const changes of writes) fixture.write(...changes);
  await vi.advanceTimersByTimeAsync(120_000);
  return fixture.messages;
}

test('the Warning is on the workload, and names the pod, the containers and the remedies', () => {
  const fixture = lead(true);
  fixture.write(remove());
  fixture.write(exit(30));
  expect(fixture.events).toMatchObject([
    { type: 'Warning', reason: 'KilledAfterGracePeriod', regarding: { name: 'lobby' } },
  ]);
  expect(fixture.messages[0]).toMatch(
    /^Containers game, logs of pod lobby-a .*"exec".*preStop.*rcon.*terminationGracePeriodSeconds/,
  );
});

const UPDATE = '30 s grace period of its in-place update';

test.each<[string, PodChange[][], string]>([
  ['a deletion', [[remove()], [exit(30)], [enter('Failed')], [remove(0)]], '30 s grace period of its deletion'],
  ['a drain with its own period', [[remove(10)], [exit(10)]], '10 s grace period of its deletion'],
  ['an update', [[patch('game:9')], [exit(31), start], [enter('Running')]], UPDATE],
  ['an update whose exit is reported before the start', [[patch('game:9')], [exit(31)], [start]], UPDATE],
  ['an update whose image does not start', [[patch('game:9')], [exit(31), backOff('game')]], UPDATE],
  ['an update that is reverted meanwhile', [[patch(undefined, { replacesPatch: true })], [exit(10), start]], UPDATE],
  ['an update on a node whose clock is behind', [[patch('game:9')], [exit(27), start]], UPDATE],
])('a kill in %s is reported once', async (_, writes, period) => {
  expect(await warningsAfter(writes)).toEqual([
    expect.stringContaining(`Container game of pod lobby-a was killed at the end of the ${period}`),
  ]);
});

test.each<[string, PodChange[][]]>([
  ['a server that stops at the last moment', [[remove()], [exit(30, 0)]]],
  ['an OOM kill', [[remove()], [exit(30, 137, 'OOMKilled')]]],
  ['a lost container', [[remove()], [exit(30, 137, 'ContainerStatusUnknown')]]],
  ['a force deletion', [[remove()], [remove(0)], [exit(30)]]],
  ['a SIGKILL early in a deletion', [[remove()], [exit(3)]]],
  ['a SIGKILL early in an update', [[patch('game:9')], [exit(3), start]]],
  ['a SIGKILL before a deletion', [[exit(30), start], [remove()]]],
  ['a SIGKILL of the updated container', [[patch('game:9')], [exit(1, 0), start], [exit(40), start]]],
  ['a SIGKILL after an update that needed no restart', [[patch()], [exit(900), start]]],
])('%s is not reported', async (_, writes) => {
  expect(await warningsAfter(writes)).toEqual([]);
});

test('a large rollout gets one Warning a minute', async () => {
  const fixture = lead();
  const kill = (name: string): void => {
    const pod = aPod('r2', name).build();
    pod.metadata.ownerReferences = [controllerReferenceTo(fixture.workload)];
    remove()(pod);
    fixture.cluster.put('pods', pod);
    fixture.cluster.touch(name, exit(30));
  };
  for (let index = 0; index < 50; index++) kill(`lobby-${index}`);
  expect(fixture.messages).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(120_000);
  kill('lobby-late');
  expect(fixture.messages.slice(1)).toEqual([expect.stringContaining('pod lobby-late')]);
});
