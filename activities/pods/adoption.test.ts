/** Adopting orphaned pods, and releasing pods that no longer match the selector. */
import { describe, expect, it } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import type { OwnerReference, Pod } from '../../crds/kubernetes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import {
  anAttempt,
  KEY,
  moveTargetOf,
  PodActivityFixture,
  summaryOf,
} from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { observe } from '../workload/observe.ts';
import { runMoves } from './moves.ts';

useTestClock('skipping');

const HELM: OwnerReference = { apiVersion: 'v1', kind: 'ConfigMap', name: 'helm', uid: 'uid-helm' };

const formatMoves = (moves: Move[]): string[] => moves.map(({ act, pod }) => `${act} ${pod}`);

/** Stores the pod without adding an owner, as after `kubectl delete --cascade=orphan`. */
const putOrphan = (fixture: PodActivityFixture, pod: Pod): Pod => fixture.cluster.put('pods', pod);

async function planMoves(fixture: PodActivityFixture, quorum = false): Promise<string[]> {
  const { moves } = await observe(fixture.ports, fixture.observeRequest({ quorum }), anAttempt());
  return formatMoves(moves);
}

/** Plans for the GameStatefulSet, which has the same name and labels as the GameDeployment. */
async function planStatefulSetMoves(fixture: StatefulSetActivityFixture): Promise<string[]> {
  const request = {
    ...fixture.observeRequest(),
    key: STATEFUL_SET_KEY,
    uid: STATEFUL_SET_UID,
    context: fixture.statefulSetContext(),
  };
  return formatMoves((await observe(fixture.ports, request, anAttempt())).moves);
}

/** Observes once and runs the planned moves. */
async function moveOnce(fixture: PodActivityFixture, attempt = anAttempt()) {
  const { moves, fence, asOfMs } = await observe(fixture.ports, fixture.observeRequest(), anAttempt());
  return summaryOf(await runMoves(fixture.ports, fixture.moveRequest(moves, { fence, asOfMs }), attempt));
}

const ownersOf = (fixture: PodActivityFixture, name: string) => fixture.cluster.pod(name)?.metadata.ownerReferences;

describe('adoption', () => {
  it.each([false, true])('precedes creation and counts orphans immediately (consistent read: %s)', async (quorum) => {
    const fixture = new PodActivityFixture({ replicas: 3 });
    putOrphan(fixture, aPod('r2', 'lobby-a').build());
    putOrphan(fixture, aPod('r1', 'lobby-b').build());
    const observation = await observe(fixture.ports, fixture.observeRequest({ quorum }), anAttempt());
    expect(formatMoves(observation.moves)).toEqual(['adopt lobby-a', 'adopt lobby-b']);
    expect(observation).toMatchObject({ firstCreation: false, reached: false });
    expect(observation.counts).toMatchObject({ replicas: 2, updated: 1, perRevision: { r1: 1, r2: 1 } });
  });

  it('adds the controller reference, keeps other owners and changes nothing else', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const before = putOrphan(
      fixture,
      aPod('r2', 'lobby-a')
        .with((pod) => Object.assign(pod.metadata, { ownerReferences: [HELM] }))
        .build(),
    );
    expect(await moveOnce(fixture)).toEqual({ done: 1, moved: 0, unresolved: [] });
    const { resourceVersion } = fixture.cluster.pod('lobby-a')!.metadata;
    const ownerReferences = [HELM, fixture.owner];
    expect(fixture.cluster.pod('lobby-a')).toEqual({
      ...before,
      metadata: { ...before.metadata, ownerReferences, resourceVersion },
    });
    expect(await planMoves(fixture)).toEqual([]);
  });

  it('recovers the stable revision from an orphaned pod', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    putOrphan(fixture, aPod('r1', 'lobby-a').build());
    const context = { ...fixture.context(), stableRevision: undefined, allowance: null };
    const { stableRevision } = await observe(fixture.ports, fixture.observeRequest({ context }), anAttempt());
    expect(stableRevision).toBe('r1');
  });

  const controlled = (pod: Pod) => {
    pod.metadata.ownerReferences = [{ ...HELM, controller: true }];
  };
  const others: [string, Pod][] = [
    ['a pod with another controller', aPod('r2', 'lobby-x').with(controlled).build()],
    [
      'a terminating pod',
      aPod('r2', 'lobby-x')
        .with((pod) => Object.assign(pod.metadata, { deletionTimestamp: '2026-01-01T00:00:00Z' }))
        .build(),
    ],
    [
      'a pod that does not match the selector',
      aPod('r2', 'lobby-x')
        .with((pod) => Object.assign(pod.metadata.labels!, { app: 'arena' }))
        .build(),
    ],
    [
      'a pod with an unrecorded revision and a name that this workload would not generate',
      aPod('r9', 'lobby-x')
        .with((pod) => Object.assign(pod.metadata, { name: 'arena-x' }))
        .build(),
    ],
    [
      'a pod in another namespace',
      aPod('r2', 'lobby-x')
        .with((pod) => Object.assign(pod.metadata, { namespace: 'games' }))
        .build(),
    ],
    [
      'a pod with an ordinal',
      aPod('r2', 'lobby-0')
        .with((pod) => Object.assign(pod.metadata.labels!, { 'gamestatefulset.kubernetes.io/pod-ordinal': '0' }))
        .build(),
    ],
  ];
  it.each(others)('skips %s', async (_title, pod) => {
    for (const quorum of [false, true]) {
      const fixture = new PodActivityFixture({ replicas: 1 });
      putOrphan(fixture, structuredClone(pod));
      expect((await planMoves(fixture, quorum)).map((move) => move.split(' ')[0])).toEqual(['create']);
    }
  });

  it('adopts nothing while the workload is suspended', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.cluster.put('gamedeployments', {
      ...fixture.workload,
      metadata: { ...fixture.workload.metadata, annotations: { 'holdfast.dev/suspend': 'true' } },
    });
    putOrphan(fixture, aPod('r2', 'lobby-a').build());
    expect(await planMoves(fixture)).toEqual([]);
  });
});

describe('a GameDeployment and a GameStatefulSet with the same name', () => {
  it('each adopts the pods of its own revisions', async () => {
    const fixture = new StatefulSetActivityFixture();
    putOrphan(fixture, aPod('r2', 'lobby-a').build());
    putOrphan(fixture, aPod('set-r2', 'lobby-1').build());
    expect(await planStatefulSetMoves(fixture)).toEqual(['adopt lobby-1']);
    expect(await planMoves(fixture)).toEqual(['adopt lobby-a']);
  });

  it('the GameStatefulSet releases a pod and reports that its name blocks the replacement', async () => {
    const fixture = new StatefulSetActivityFixture();
    const owner = { ...fixture.owner, kind: 'GameStatefulSet', uid: STATEFUL_SET_UID };
    const quarantined = aPod('set-r2', 'lobby-0').with((pod) => Object.assign(pod.metadata.labels!, { app: 'other' }));
    const pod = putOrphan(
      fixture,
      quarantined.with(({ metadata }) => Object.assign(metadata, { ownerReferences: [owner] })).build(),
    );
    const request = {
      ...fixture.observeRequest(),
      key: STATEFUL_SET_KEY,
      uid: STATEFUL_SET_UID,
      context: fixture.statefulSetContext(),
    };
    const runObserve = (quorum: boolean) => observe(fixture.ports, { ...request, quorum }, anAttempt());
    expect(formatMoves((await runObserve(false)).moves)).toEqual(['release lobby-0']);
    fixture.cluster.put('pods', { ...pod, metadata: { ...pod.metadata, ownerReferences: [] } });
    for (const quorum of [false, true]) {
      const { moves, blockers } = await runObserve(quorum);
      expect(moves).toEqual([]);
      expect(blockers).toContainEqual({
        reason: 'PodCreateFailed',
        message: 'Ordinal 0 has no pod: pod lobby-0 does not belong to this GameStatefulSet and must be deleted first.',
        pod: 'lobby-0',
      });
    }
    fixture.cluster.remove('pods', 'lobby-0');
    expect(formatMoves((await runObserve(false)).moves)).toEqual(['create lobby-0']);
  });

  it('the GameStatefulSet does not adopt a pod whose name has no valid ordinal', async () => {
    const fixture = new StatefulSetActivityFixture();
    putOrphan(fixture, aPod('set-r2', 'lobby-01').build());
    expect(await planStatefulSetMoves(fixture)).toEqual(['create lobby-0']);
  });
});

describe('the adoption patch', () => {
  /** Runs a planned adoption after a change that the stores have not received. */
  async function adoptAfter(arrange: (fixture: PodActivityFixture) => void) {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const pod = putOrphan(fixture, aPod('r2', 'lobby-a').build());
    fixture.cluster.isWatchPaused = true;
    arrange(fixture);
    const items: Move[] = [{ act: 'adopt', ...moveTargetOf(pod) }];
    const summary = summaryOf(await runMoves(fixture.ports, fixture.moveRequest(items), anAttempt()));
    return { summary, owners: ownersOf(fixture, 'lobby-a'), requests: fixture.cluster.requests };
  }

  it('follows a single consistent read of the workload for all pods', async () => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const pods = ['lobby-a', 'lobby-b'].map((name) => putOrphan(fixture, aPod('r2', name).build()));
    const items = pods.map((pod): Move => ({ act: 'adopt', ...moveTargetOf(pod) }));
    await runMoves(fixture.ports, fixture.moveRequest(items), anAttempt());
    expect(fixture.cluster.requests).toEqual(['get gamedeployments lobby', 'patch pods lobby-a', 'patch pods lobby-b']);
  });

  it.each<[string, (fixture: PodActivityFixture) => void]>([
    ['is gone', (fixture) => fixture.cluster.remove('gamedeployments', KEY.name)],
    [
      'is being deleted',
      ({ cluster, workload }) =>
        cluster.put('gamedeployments', {
          ...workload,
          metadata: { ...workload.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' },
        }),
    ],
    [
      'was recreated with another UID',
      ({ cluster, workload }) =>
        cluster.put('gamedeployments', { ...workload, metadata: { ...workload.metadata, uid: 'uid-other' } }),
    ],
  ])('is not sent for a workload that %s', async (_title, arrange) => {
    const { summary, owners } = await adoptAfter(arrange);
    expect(summary).toEqual({ done: 0, moved: 1, unresolved: [] });
    expect(owners).toBeUndefined();
  });

  it('is skipped if the pod changed after it was observed', async () => {
    const { summary, owners } = await adoptAfter(({ cluster }) => cluster.touch('lobby-a'));
    expect(summary).toEqual({ done: 0, moved: 1, unresolved: [] });
    expect(owners).toBeUndefined();
  });

  it('counts as done if it was committed but the response was lost', async () => {
    const { summary } = await adoptAfter(({ cluster }) =>
      cluster.fail({ verb: 'patch', plural: 'pods', commits: true, error: apiError('timeout') }),
    );
    expect(summary).toEqual({ done: 1, moved: 0, unresolved: [] });
  });
});

describe('releasing pods', () => {
  const withLabel = (app: string) => (pod: Pod) => {
    pod.metadata.labels!.app = app;
  };

  it('removes the controller reference and marks from a relabeled pod, and replaces it', async () => {
    const fixture = new PodActivityFixture({
      replicas: 2,
      updateStrategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 2 } },
    } as never);
    fixture.adopt(aPod('r2', 'lobby-a').build());
    fixture.adopt(
      aPod('r2', 'lobby-b')
        .annotated({ 'holdfast.dev/move': '{}', 'io.tencent.bcs.dev/game-pod-deleting': 'true' })
        .build(),
    );
    fixture.cluster.touch('lobby-b', (pod) => {
      withLabel('quarantine')(pod);
      pod.metadata.ownerReferences!.push(HELM);
    });
    expect(await planMoves(fixture)).toEqual(['release lobby-b']);
    await moveOnce(fixture);
    expect(ownersOf(fixture, 'lobby-b')).toEqual([HELM]);
    expect(fixture.cluster.pod('lobby-b')?.metadata.annotations ?? {}).not.toHaveProperty('holdfast.dev/move');
    expect(await planMoves(fixture)).toEqual([expect.stringMatching(/^create /)]);
    await moveOnce(fixture);
    expect(await planMoves(fixture)).toEqual([]);
  });

  it('adopts the pod again when its label is restored', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').with(withLabel('quarantine')).build());
    await moveOnce(fixture);
    fixture.cluster.touch('lobby-a', withLabel('lobby'));
    expect(await planMoves(fixture)).toEqual(['adopt lobby-a']);
  });

  it('skips a terminating pod, which holds its name until it is gone', async () => {
    const fixture = new PodActivityFixture({ replicas: 0 });
    const deletionTimestamp = '2026-01-01T00:00:00Z';
    fixture.adopt(
      aPod('r2', 'lobby-a')
        .with(withLabel('quarantine'))
        .with((pod) => Object.assign(pod.metadata, { deletionTimestamp }))
        .build(),
    );
    expect(await planMoves(fixture)).toEqual([]);
  });

  it('releases nothing if the selector does not match the template itself', async () => {
    const matchExpressions = [{ key: 'tier', operator: 'Exists' as const }];
    const fixture = new PodActivityFixture({
      replicas: 1,
      selector: { matchLabels: { app: 'lobby' }, matchExpressions },
    });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    expect(await planMoves(fixture)).toEqual([]);
  });

  it('drops a released pod from the pods that the fence expects to be gone', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const pod = fixture.adopt(aPod('r2', 'lobby-a').with(withLabel('quarantine')).build());
    const fence = { written: {}, gone: [pod.metadata.uid!] };
    const observation = await observe(fixture.ports, fixture.observeRequest({ quorum: true, fence }), anAttempt());
    expect(observation.fence.gone).toEqual([]);
  });
});
