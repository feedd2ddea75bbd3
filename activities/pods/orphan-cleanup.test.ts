import { describe, expect, it } from 'vitest';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { eventually } from '../../test/support/eventually.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { cleanUpOrphans } from './orphan-cleanup.ts';

useTestClock('skipping');

const notes: EventNote[] = [];
const portsOf = ({ ports }: PodActivityFixture) => ({
  ...ports,
  recorder: { record: (note: EventNote) => void notes.push(note) },
});

const putRun = (fixture: PodActivityFixture, podUid: string) =>
  fixture.cluster.put('hookruns', {
    metadata: { name: 'predelete-a', namespace: 'default', labels: { 'holdfast.dev/pod-uid': podUid } },
  });

const request = { key: KEY, uid: 'uid-lobby' };

const setGateFalse = (pod: Pod, message: string) => {
  const conditions = pod.status!.conditions!.filter(({ type }) => type !== 'InPlaceUpdateReady');
  const gate = { type: 'InPlaceUpdateReady', status: 'False' as const, reason: 'StartInPlaceUpdate', message };
  pod.status!.conditions = [...conditions, gate];
};

/** The readiness gate is False for r2, and the image is not patched yet. */
const inGracePeriod = (pod: Pod) => setGateFalse(pod, 'r2');

/** The image is patched, and the old container is still running. */
const restarting = (pod: Pod) => {
  setGateFalse(pod, 'r2');
  const container = pod.status!.containerStatuses![0]!;
  const lastContainerStatuses = { game: { imageID: container.imageID, containerID: container.containerID } };
  const state = { revision: 'r2', updateTimestamp: '2026-11-30T12:00:00Z', lastContainerStatuses };
  pod.metadata.annotations = { 'inplace-update-state': JSON.stringify(state) };
};

describe('cleanUpOrphans', () => {
  it('removes marks and their HookRuns', async () => {
    const fixture = new PodActivityFixture();
    const mark = JSON.stringify({ kind: 'scale-in', attempt: '1', hookRun: 'predelete-a' });
    const annotations = { 'holdfast.dev/move': mark, 'io.tencent.bcs.dev/game-pod-deleting': 'true', mine: 'stays' };
    fixture.cluster.put('pods', aPod('r1', 'lobby-a').annotated(annotations).build());
    const { uid } = fixture.cluster.pod('lobby-a')!.metadata;
    putRun(fixture, uid!);
    await cleanUpOrphans(portsOf(fixture), request, anAttempt());
    expect(fixture.cluster.pod('lobby-a')!.metadata.annotations).toEqual({ mine: 'stays' });
    expect(fixture.cluster.all('hookruns')).toEqual([]);
  });

  it('keeps a HookRun that a mark names but that belongs to another pod', async () => {
    const fixture = new PodActivityFixture();
    const mark = JSON.stringify({ kind: 'scale-in', attempt: '1', hookRun: 'predelete-a' });
    fixture.cluster.put('pods', aPod('r1', 'lobby-a').annotated({ 'holdfast.dev/move': mark }).build());
    putRun(fixture, 'another pod');
    await cleanUpOrphans(portsOf(fixture), request, anAttempt());
    expect(fixture.cluster.pod('lobby-a')!.metadata.annotations).toBeUndefined();
    expect(fixture.cluster.all('hookruns')).toMatchObject([{ metadata: { name: 'predelete-a' } }]);
  });

  it('cleans up only pods of its own kind if two workloads share a name', async () => {
    const fixture = new PodActivityFixture();
    const mark = JSON.stringify({ kind: 'scale-in', attempt: '1', hookRun: 'predelete' });
    const marked = (name: string, labels: Record<string, string>) => {
      const pod = aPod('r1', name).annotated({ 'holdfast.dev/move': mark }).build();
      fixture.cluster.put('pods', { ...pod, metadata: { ...pod.metadata, labels } });
    };
    marked('lobby-a', { 'tkex.bkbcs.tencent.com/gamedeployment-instance-id': 'a' });
    marked('lobby-0', { 'gamestatefulset.kubernetes.io/pod-ordinal': '0' });
    marked('arena-0', { 'gamestatefulset.kubernetes.io/pod-ordinal': '0' });
    await cleanUpOrphans(portsOf(fixture), { ...request, key: { ...KEY, kind: 'GameStatefulSet' } }, anAttempt());
    const stillMarked = fixture.cluster
      .all<Pod>('pods')
      .flatMap(({ metadata }) => (metadata.annotations?.['holdfast.dev/move'] === undefined ? [] : [metadata.name]));
    expect(stillMarked).toEqual(['lobby-a', 'arena-0']);
  });

  it('opens the readiness gate of a pod in its grace period', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.put('pods', aPod('r1', 'lobby-a').with(inGracePeriod).build());
    await cleanUpOrphans(portsOf(fixture), request, anAttempt());
    expect(getReadinessGateState(fixture.cluster.pod('lobby-a')!)).toBe('open');
  });

  it('waits for the container to restart before opening the readiness gate', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.put('pods', aPod('r2', 'lobby-a').with(restarting).build());
    const cleanup = cleanUpOrphans(portsOf(fixture), request, anAttempt());
    await eventually(
      'pods were listed twice',
      () => fixture.cluster.requests.filter((r) => r === 'list pods').length > 1,
    );
    expect(getReadinessGateState(fixture.cluster.pod('lobby-a')!)).toBe('closed');
    fixture.cluster.touch('lobby-a', (pod) => {
      Object.assign(pod.status!.containerStatuses![0]!, {
        containerID: 'containerd://new',
        imageID: 'game@sha256:new',
      });
    });
    await cleanup;
    expect(getReadinessGateState(fixture.cluster.pod('lobby-a')!)).toBe('open');
  });

  it('records an event on a pod that cannot be cleaned up, and fails so that Temporal retries', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.put('pods', aPod('r1', 'lobby-a').with(inGracePeriod).build());
    const error = apiError('forbidden', 'denied by a webhook');
    fixture.cluster.fail({ verb: 'patch', name: 'lobby-a', error, times: 9 });
    // Make the wait for restarts expire immediately.
    let nowMs = 0;
    fixture.monotonicMs = () => (nowMs += 40_000);
    await expect(cleanUpOrphans(portsOf(fixture), request, anAttempt())).rejects.toThrow('could not be released');
    expect(notes).toMatchObject([
      {
        ...{ type: 'Warning', reason: 'FailedRelease', regarding: { kind: 'Pod', name: 'lobby-a' } },
        note: 'GameDeployment lobby was deleted, and this pod could not be released: denied by a webhook; will retry.',
      },
    ]);
  });

  it.each([
    ['a pod that has a controller', (fixture: PodActivityFixture, pod: Pod) => fixture.adopt(pod)],
    [
      'a pod whose name does not match the workload',
      (fixture: PodActivityFixture, pod: Pod) =>
        fixture.cluster.put('pods', { ...pod, metadata: { ...pod.metadata, name: 'other-a' } }),
    ],
  ])('skips %s', async (_title, put) => {
    const fixture = new PodActivityFixture();
    const pod = put(
      fixture,
      aPod('r1', 'lobby-a')
        .with((each) => setGateFalse(each, 'r2'))
        .build(),
    );
    await cleanUpOrphans(portsOf(fixture), request, anAttempt());
    expect(fixture.cluster.pod(pod.metadata.name)!.metadata.resourceVersion).toBe(pod.metadata.resourceVersion);
  });
});
