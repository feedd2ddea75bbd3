import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods, revision } from '../../../test/support/fixtures/pods.ts';
import { READINESS_GATE } from '../../well-known-keys.ts';

describe('in-place updates', () => {
  const inPlace = (grace = 0, overrides = {}) => ({
    type: 'InplaceUpdate' as const,
    maxUnavailable: 1,
    inPlaceUpdateStrategy: { gracePeriodSeconds: grace },
    ...overrides,
  });
  const closed = (since: number, message = 'r2') => ({
    type: READINESS_GATE,
    status: 'False' as const,
    reason: 'StartInPlaceUpdate',
    message,
    lastTransitionTime: iso(since),
  });

  it('closes the readiness gate and patches in one activity if there is no grace period', () => {
    const result = plan({ spec: { replicas: 2, updateStrategy: inPlace() }, pods: pods(2, 'r1') });
    expect(result.moves).toMatchObject([{ act: 'close-gate', revision: 'r2', thenPatch: true, spends: true }]);
  });

  it('closes the readiness gate once and waits for the grace period', () => {
    const spec = { replicas: 2, updateStrategy: inPlace(10) };
    expect(plan({ spec, pods: pods(2, 'r1') }).moves).toMatchObject([{ act: 'close-gate', thenPatch: false }]);
    const waiting = aPod('r1')
      .condition(closed(NOW - 4_000))
      .notReady(3_000)
      .build();
    const during = plan({ spec, pods: [waiting, aReadyPod('r1')] });
    expect(during.moves).toEqual([]);
    expect(during.lookAgainAtMs).toBe(NOW + 8_000);
    const over = aPod('r1')
      .condition(closed(NOW - 12_000))
      .notReady(11_000)
      .build();
    expect(plan({ spec, pods: [over, aReadyPod('r1')] }).moves).toMatchObject([
      { act: 'patch-images', revision: 'r2', spends: false },
    ]);
  });

  it('does not patch the image until Ready=False is observed', () => {
    const over = aPod('r1')
      .condition(closed(NOW - 10_000))
      .build();
    expect(plan({ spec: { replicas: 2, updateStrategy: inPlace(5) }, pods: [over, aReadyPod('r1')] }).moves).toEqual(
      [],
    );
  });

  it('opens the readiness gate without a restart on a rollback during the grace period', () => {
    const waiting = aPod('r1')
      .condition(closed(NOW - 5_000))
      .notReady(4_000)
      .build();
    const result = plan({
      spec: { replicas: 2, updateStrategy: inPlace(30) },
      updateRevision: 'r1',
      allowance: { revision: 'r1', partition: 0, paused: false },
      pods: [waiting, aReadyPod('r1')],
    });
    expect(result.moves).toMatchObject([{ act: 'open-gate', pod: waiting.metadata.name }]);
  });

  it.each([
    {
      title: 'env differs',
      change: (spec: { containers: { env?: unknown }[] }) =>
        Object.assign(spec.containers[0]!, { env: [{ name: 'A', value: '1' }] }),
      where: 'env',
    },
    { title: 'nodeName differs', change: (spec: object) => Object.assign(spec, { nodeName: 'x' }), where: 'nodeName' },
    {
      title: 'an init container differs',
      change: (spec: object) => Object.assign(spec, { initContainers: [{ name: 'i', image: 'i:2' }] }),
      where: 'initContainers',
    },
    {
      title: 'resources differ',
      change: (spec: { containers: { resources?: unknown }[] }) =>
        Object.assign(spec.containers[0]!, { resources: { limits: { memory: '1Gi' } } }),
      where: 'resources',
    },
    {
      title: 'a container is added',
      change: (spec: { containers: unknown[] }) => spec.containers.push({ name: 'x', image: 'x' }),
      where: 'containers',
    },
  ])('reports and recreates the pod, or keeps it with fallback Fail, if $title', ({ change, where }) => {
    const target = revision('r2', 2);
    change(target.template.spec as never);
    const revisions = [revision('r1', 1), target];
    const recreated = plan({ spec: { replicas: 2, updateStrategy: inPlace() }, revisions, pods: pods(2, 'r1') });
    expect(filterMoves(recreated, 'delete')).toHaveLength(1);
    expect(recreated.blockers.find(({ reason }) => reason === 'InPlaceNotPossible')?.message).toContain(where);
    const fail = inPlace(0, { inPlaceUpdateStrategy: { fallback: 'Fail' } });
    expect(plan({ spec: { replicas: 2, updateStrategy: fail }, revisions, pods: pods(2, 'r1') }).moves).toEqual([]);
  });

  it('cannot reorder containers in place', () => {
    const two = (first: string, second: string) => ({
      metadata: {},
      spec: {
        containers: [
          { name: first, image: 'a' },
          { name: second, image: 'b' },
        ],
      },
    });
    const revisions = [
      { name: 'r1', number: 1, template: two('x', 'y') },
      { name: 'r2', number: 2, template: two('y', 'x') },
    ];
    const result = plan({ spec: { replicas: 1, updateStrategy: inPlace() }, revisions, pods: pods(1, 'r1') });
    expect(result.blockers.map(({ reason }) => reason)).toContain('InPlaceNotPossible');
  });

  it('reports a hook error instead of InPlaceNotPossible', () => {
    const target = revision('r2', 2);
    target.template.spec.containers[0]!.env = [{ name: 'MODE', value: 'new' }];
    const spec = {
      ...{ replicas: 1, updateStrategy: inPlace() },
      preDeleteUpdateStrategy: { hook: { templateName: 'gone' } },
    };
    const result = plan({ spec, revisions: [revision('r1', 1), target], pods: pods(1, 'r1') });
    expect(result.blockers.map(({ reason }) => reason)).toEqual(['HookTemplateMissing']);
  });

  it.each(['RollingUpdate', 'InplaceUpdate'] as const)(
    'only relabels pods if the two revisions are equivalent (%s)',
    (type) => {
      const result = plan({
        spec: { replicas: 2, updateStrategy: { type } },
        revisions: [revision('r1', 1, 'game:1'), revision('r2', 2, 'game:1')],
        pods: pods(2, 'r1'),
      });
      expect(result.moves.map(({ act }) => act)).toEqual(['patch-metadata', 'patch-metadata']);
    },
  );

  it('patches a metadata-only change without a restart', () => {
    const target = revision('r2', 2, 'game:r1');
    target.template.metadata = { labels: { app: 'lobby', tier: 'gold' } };
    const result = plan({
      spec: { replicas: 2, updateStrategy: inPlace() },
      revisions: [revision('r1', 1), target],
      pods: pods(2, 'r1'),
    });
    expect(result.moves.map(({ act }) => act)).toEqual(['patch-metadata', 'patch-metadata']);
  });

  const restarted = (change: (pod: Pod) => void) =>
    aPod('r2')
      .condition(closed(NOW - 5_000))
      .notReady(4_000)
      .with((pod) => {
        pod.metadata.generation = 2;
        const last = { game: { imageID: 'sha256:r1', containerID: 'containerd://old', restartCount: 0 } };
        const state = {
          revision: 'r2',
          updateTimestamp: iso(NOW - 5_000),
          lastContainerStatuses: last,
          podGeneration: 2,
        };
        pod.metadata.annotations!['inplace-update-state'] = JSON.stringify(state);
        change(pod);
      })
      .build();
  const status = (pod: Pod) => pod.status!.containerStatuses![0]!;
  it.each([
    { title: 'another image runs', change: (_: Pod) => undefined, opens: true },
    {
      title: 'the container did not restart',
      change: (pod: Pod) => {
        status(pod).containerID = 'containerd://old';
      },
      opens: false,
    },
    {
      title: 'same digest under a new tag, and the kubelet observed the generation',
      change: (pod: Pod) => {
        Object.assign(status(pod), { imageID: 'sha256:r1', image: 'game:r1' });
        status(pod).lastState = { terminated: { exitCode: 0, finishedAt: iso(NOW - 4_000) } };
        pod.status!.observedGeneration = 2;
      },
      opens: true,
    },
    {
      title: 'the container crashed before the kubelet saw the patch',
      change: (pod: Pod) => {
        Object.assign(status(pod), { imageID: 'sha256:r1', image: 'game:r1' });
      },
      opens: false,
    },
    {
      title: 'not ready yet, which keeps the pod out of service by itself',
      change: (pod: Pod) => {
        status(pod).ready = false;
      },
      opens: true,
    },
  ])('opens the readiness gate only after a confirmed restart: $title', ({ change, opens }) => {
    const pod = restarted(change);
    const result = plan({
      spec: { replicas: 2, updateStrategy: inPlace() },
      stableRevision: 'r1',
      pods: [pod, aReadyPod('r2')],
    });
    expect(filterMoves(result, 'open-gate')).toHaveLength(opens ? 1 : 0);
  });

  it('keeps the readiness gate of a canceled update closed while an earlier patch is pending', () => {
    const given = (change: (pod: Pod) => void) =>
      restarted((pod) => {
        const gate = pod.status!.conditions!.find(({ type }) => type === READINESS_GATE)!;
        Object.assign(gate, { reason: 'StartInPlaceUpdate', message: 'r3' });
        change(pod);
      });
    const open = (pod: Pod) =>
      filterMoves(
        plan({ spec: { replicas: 2, updateStrategy: inPlace() }, stableRevision: 'r2', pods: [pod, aReadyPod('r2')] }),
        'open-gate',
      );
    const stillOld = given((pod) => Object.assign(status(pod), { containerID: 'containerd://old', image: 'game:r1' }));
    expect(open(stillOld)).toEqual([]);
    expect(open(given(() => undefined))).toHaveLength(1);
  });

  it.each<[string, number, boolean]>([
    ['waits until the kubelet observes the patch', 1, false],
    ['completes without a restart once the kubelet observes the patch', 2, true],
  ])('a patch back to the running image %s', (_title, observedGeneration, opens) => {
    const pod = restarted((draft) => {
      const { imageID, containerID } = status(draft);
      const state = {
        revision: 'r2',
        updateTimestamp: iso(NOW - 5_000),
        lastContainerStatuses: { game: { imageID, containerID, specImage: 'game:r2', replacesPatch: true } },
        podGeneration: 2,
      };
      draft.metadata.annotations!['inplace-update-state'] = JSON.stringify(state);
      draft.status!.observedGeneration = observedGeneration;
    });
    const result = plan({
      spec: { replicas: 2, updateStrategy: inPlace() },
      stableRevision: 'r1',
      pods: [pod, aReadyPod('r2')],
    });
    expect(filterMoves(result, 'open-gate')).toHaveLength(opens ? 1 : 0);
  });

  it.each([
    ['True', []],
    ['False', ['open-gate']],
  ] as const)(
    'opens the readiness gate at most once for a BCS grace period whose revision is missing (status %s)',
    (status, moves) => {
      const pod = aPod('gone')
        .annotated({ 'inplace-update-grace': '{}' })
        .condition({ type: READINESS_GATE, status })
        .build();
      const allowance = { revision: 'r2', partition: 2, paused: false };
      const result = plan({
        spec: { replicas: 2, updateStrategy: inPlace() },
        allowance,
        pods: [pod, aReadyPod('r1')],
      });
      expect(result.moves.map(({ act }) => act)).toEqual(moves);
    },
  );

  it('updates superseded canary pods before stable ones', () => {
    const canary = aPod('r2').build();
    const result = plan({
      spec: { replicas: 3, updateStrategy: inPlace() },
      revisions: [revision('r1', 1), revision('r2', 2), revision('r3', 3)],
      updateRevision: 'r3',
      allowance: { revision: 'r3', partition: 2, paused: false },
      pods: [aReadyPod('r1'), aReadyPod('r1'), canary],
    });
    expect(result.moves.map(({ pod }) => pod)).toEqual([canary.metadata.name]);
  });

  it('updates nothing without an allowance', () => {
    const result = plan({ spec: { replicas: 2, updateStrategy: inPlace() }, allowance: null, pods: pods(2, 'r1') });
    expect(result.moves).toEqual([]);
    const canary = { updateStrategy: inPlace(), preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } };
    const lost = plan({ spec: { ...canary, replicas: 3 }, allowance: null, pods: [aReadyPod('r1'), aReadyPod('r2')] });
    expect(lost.moves).toMatchObject([{ act: 'create', revision: 'r1' }]);
  });
});
