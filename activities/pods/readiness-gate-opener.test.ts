import { afterEach, describe, expect, it } from 'vitest';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { eventually } from '../../test/support/eventually.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { type GateOpener, startGateOpener } from './readiness-gate-opener.ts';

useTestClock('skipping');

const openers: GateOpener[] = [];

afterEach(async () => {
  await Promise.all(openers.splice(0).map((opener) => opener.stop()));
});

function start({ ports }: PodActivityFixture, isTemporalUnavailable = false): void {
  openers.push(startGateOpener({ ...ports, quietPeriodMs: 0, isTemporalUnavailable: () => isTemporalUnavailable }));
}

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

  it('skips a pod claimed by a move attempt in the same process', async () => {
    const fixture = new PodActivityFixture();
    const { metadata } = fixture.adopt(podWithoutConditions());
    fixture.ports.claimedGates.add(metadata.uid ?? '');
    expect(await isOpened(fixture)).toBe(false);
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

  it('postpones a pod that keeps changing, for at most 6 s', async () => {
    const fixture = new PodActivityFixture();
    let nowMs = 0;
    fixture.monotonicMs = () => nowMs;
    fixture.adopt(podWithoutConditions());
    fixture.adopt(
      podWithoutConditions(({ metadata }) => Object.assign(metadata, { name: 'lobby-b', uid: 'uid-lobby-b' })),
    );
    openers.push(startGateOpener(fixture.ports));
    nowMs = 1_900;
    fixture.cluster.touch('lobby-a');
    nowMs = 2_000;
    await eventually('the other gate is open', () => getReadinessGateState(fixture.cluster.pod('lobby-b')!) === 'open');
    expect(getReadinessGateState(fixture.cluster.pod('lobby-a')!)).toBe('absent');
    for (nowMs of [3_800, 5_600, 6_000]) fixture.cluster.touch('lobby-a');
    await eventually('the gate is open', () => getReadinessGateState(fixture.cluster.pod('lobby-a')!) === 'open');
  });

  it('retries after a failure', async () => {
    const fixture = new PodActivityFixture();
    fixture.adopt(podWithoutConditions());
    fixture.cluster.fail({ verb: 'patch', name: 'lobby-a', error: apiError('unavailable') });
    start(fixture);
    await eventually('the gate is open', () => getReadinessGateState(fixture.cluster.pod('lobby-a')!) === 'open');
  });
});
