import { afterEach, describe, expect, it } from 'vitest';
import { openReadinessGate } from '../../activities/pods/readiness-gate.ts';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { eventually } from '../../test/support/eventually.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { openLeftoverGates } from './readiness-gates.ts';

useTestClock('skipping');

const openers: (() => Promise<void>)[] = [];

afterEach(async () => {
  await Promise.all(openers.splice(0).map((stop) => stop()));
});

function start({ ports }: PodActivityFixture, isTemporalUnavailable = false, isStandby = () => false): void {
  const stop = new AbortController();
  const options = { ...ports, isTemporalUnavailable: () => isTemporalUnavailable, isStandby };
  const running = openLeftoverGates(options, stop.signal);
  openers.push(() => {
    stop.abort();
    return running;
  });
}

const waitUntilOpen = ({ cluster }: PodActivityFixture, name = 'lobby-a') =>
  eventually('the gate is open', () => getReadinessGateState(cluster.pod(name)!) === 'open');

const podWithoutConditions = (change: (pod: Pod) => void = () => undefined) =>
  aPod('r2', 'lobby-a')
    .with((pod) => {
      pod.status!.conditions = [];
      change(pod);
    })
    .build();

/** Runs the opener and returns whether it opened lobby-a. A sentinel pod, handled last, shows when the pass is over. */
async function isOpened(fixture: PodActivityFixture, isTemporalUnavailable = false): Promise<boolean> {
  fixture.adopt(
    aPod('r2', 'lobby-z')
      .with((pod) => Object.assign(pod.status!, { conditions: [] }))
      .build(),
  );
  start(fixture, isTemporalUnavailable);
  await eventually(
    'the gate of the sentinel pod is open',
    () => getReadinessGateState(fixture.cluster.pod('lobby-z')!) === 'open',
  );
  return getReadinessGateState(fixture.cluster.pod('lobby-a')!) === 'open';
}

describe('the readiness gate opener', () => {
  it('sets a missing readiness gate condition True', async () => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions());
    expect(await isOpened(fixture)).toBe(true);
  });

  it.each<[string, (pod: Pod) => void]>([
    [
      'a readiness gate that an update set False',
      (pod) => {
        pod.status!.conditions = [{ type: 'InPlaceUpdateReady', status: 'False', reason: 'StartInPlaceUpdate' }];
      },
    ],
    [
      'a terminating pod',
      (pod) => {
        pod.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
      },
    ],
    [
      'a pod without the readiness gate',
      (pod) => {
        pod.spec.readinessGates = [];
      },
    ],
  ])('skips %s', async (_title, change) => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions(change));
    expect(await isOpened(fixture)).toBe(false);
  });

  it('leaves a new pod to its wave first', async () => {
    const fixture = new PodActivityFixture();
    start(fixture);
    fixture.adopt(podWithoutConditions());
    fixture.adopt(podWithoutConditions(({ metadata }) => Object.assign(metadata, { name: 'lobby-b', uid: 'b' })));
    await openReadinessGate({ ...fixture.ports, fence: { isOpen: () => true } }, fixture.cluster.pod('lobby-a')!);
    await waitUntilOpen(fixture, 'lobby-b');
    expect(fixture.cluster.requests).toEqual(['patch pods lobby-a', 'patch pods lobby-b']);
  });

  it('waits while the replica is a standby', async () => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions());
    const requestsAtEachCheck: number[] = [];
    start(fixture, false, () => requestsAtEachCheck.push(fixture.cluster.requests.length) < 3);
    await waitUntilOpen(fixture);
    expect(requestsAtEachCheck).toEqual([0, 0, 0]);
  });

  it('skips pods that no workload controls', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.put('pods', podWithoutConditions());
    expect(await isOpened(fixture)).toBe(false);
  });

  describe('the readiness gate after an in-place update', () => {
    const updated = (containerID: string) =>
      aPod('r2', 'lobby-a')
        .with((pod) => {
          const lastContainerStatuses = { game: { containerID: 'c-1' } };
          const state = JSON.stringify({ revision: 'r2', updateTimestamp: iso(NOW), lastContainerStatuses });
          pod.metadata.annotations = { ...pod.metadata.annotations, 'inplace-update-state': state };
          pod.status!.conditions = [
            { type: 'InPlaceUpdateReady', status: 'False', reason: 'StartInPlaceUpdate', message: 'r2' },
          ];
          Object.assign(pod.status!.containerStatuses![0]!, { containerID, image: pod.spec.containers[0]!.image });
        })
        .build();

    it.each<[string, string, boolean, boolean]>([
      ['is opened once the container has restarted, if Temporal is unavailable', 'c-2', true, true],
      ['is left to the workflow while Temporal is available', 'c-2', false, false],
      ['stays closed before the restart', 'c-1', true, false],
    ])('%s', async (_title, containerID, isTemporalUnavailable, want) => {
      const fixture = new PodActivityFixture();
      fixture.adopt(updated(containerID));
      expect(await isOpened(fixture, isTemporalUnavailable)).toBe(want);
    });

    it('is opened at the completion deadline without a change to the pod', async () => {
      const fixture = new PodActivityFixture();
      fixture.adopt(updated('c-1'));
      expect(await isOpened(fixture, true)).toBe(false);
      fixture.nowMs += 60_000;
      await eventually('the gate is open', () => getReadinessGateState(fixture.cluster.pod('lobby-a')!) === 'open');
    });

    it('stays closed while the workload is suspended', async () => {
      const fixture = new PodActivityFixture();
      const { workload } = fixture;
      const annotations = { 'holdfast.dev/suspend': 'true' };
      fixture.cluster.put('gamedeployments', { ...workload, metadata: { ...workload.metadata, annotations } });
      fixture.adopt(updated('c-2'));
      expect(await isOpened(fixture, true)).toBe(false);
    });
  });

  it('needs one write for each of many pods that the cache shows out of date', async () => {
    const fixture = new PodActivityFixture();
    const names = Array.from({ length: 200 }, (_, index) => `lobby-${index}`);
    for (const name of names)
      fixture.adopt(podWithoutConditions(({ metadata }) => Object.assign(metadata, { name, uid: name })));
    fixture.cluster.isWatchPaused = true;
    for (const name of names) fixture.cluster.touch(name);
    start(fixture);
    await Promise.all(names.map((name) => waitUntilOpen(fixture, name)));
    expect(fixture.cluster.requests).toEqual(names.map((name) => `patch pods ${name}`));
  });

  it('patches a pod to which the API server cannot apply', async () => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions());
    const patch = fixture.cluster.patch.bind(fixture.cluster);
    fixture.cluster.patch = (type, ref, body, options) =>
      body.kind === 'apply' ? Promise.reject(apiError('unavailable')) : patch(type, ref, body, options);
    expect(await isOpened(fixture)).toBe(true);
  });

  it('retries after a failure', async () => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions());
    fixture.cluster.fail({ verb: 'patch', name: 'lobby-a', error: apiError('unavailable') });
    start(fixture);
    await eventually('the gate is open', () => getReadinessGateState(fixture.cluster.pod('lobby-a')!) === 'open');
  });
});
