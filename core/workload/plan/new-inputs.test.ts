import { describe, expect, it } from 'vitest';
import { PLAYERS_LABEL } from '../../../crds/api.ts';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { Container, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { merge } from '../../../test/support/strategic-merge.ts';
import { withContents } from '../../config-maps/template.ts';
import { REJECTION_ANNOTATION } from '../../pods/in-place/admission.ts';
import { DELIVERY_MS } from '../../pods/in-place/delivery.ts';
import { diffRevisions, RESTARTED_IN_PLACE_AT } from '../../pods/in-place/diff.ts';
import { buildImagePatch, buildReadinessGateOffPatch } from '../../pods/in-place/patches.ts';
import { inPlaceStageOf, isPatchPending } from '../../pods/in-place/state.ts';
import { newPod } from '../../pods/new-pod.ts';
import { nextPin } from '../../pods/pinned-images.ts';
import { isMoveStillValid } from './revalidate.ts';
import type { PlanInput } from './types.ts';

const FILES = { volumeMounts: [{ name: 'rules', mountPath: '/rules' }] };
const IN_PLACE = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 } as const;

function configured(
  hash: string,
  { use = FILES as object, reload = false, name = 'rules', initContainers = [] as Container[] } = {},
) {
  const containers = [
    { name: 'game', image: 'game:1', ...use },
    { name: 'helper', image: 'helper:1' },
  ];
  const spec = {
    containers,
    initContainers,
    volumes: [{ name: 'rules', projected: { sources: [{ configMap: { name } }] } }],
  };
  return withContents({ spec }, [{ configMap: name, hash, reload }]);
}

const annotated = (annotations: Record<string, string>, env: object[] = []): PodTemplateSpec => ({
  metadata: { annotations },
  spec: { containers: [{ name: 'game', image: 'game:1', env }] },
});

function podOf(template: PodTemplateSpec, { imageID = 'docker.io/library/game@sha256:1', hasCopies = true } = {}): Pod {
  const { spec } = newPod(
    aWorkload({ updateStrategy: IN_PLACE }),
    { name: 'r1', number: 1, template },
    'lobby-a',
    hasCopies ? 'id' : undefined,
  );
  const pod = aPod('r1', 'lobby-a').build();
  Object.assign(pod.spec, spec);
  pod.status!.containerStatuses![0]!.imageID = imageID;
  return pod;
}

function update(
  pod: Pod,
  templates: PodTemplateSpec[],
  spec: Partial<GameDeploymentSpec> = {},
  input: Partial<PlanInput> = {},
) {
  const revisions = templates.map((template, index) => ({ name: `r${index + 1}`, number: index + 1, template }));
  return plan({ pods: [pod], revisions, spec: { updateStrategy: IN_PLACE, ...spec }, ...input });
}

describe('what reaches a container', () => {
  const restart = { kind: 'images', images: {}, slots: [0], restarts: { game: 'ConfigMap rules' } };

  it.each([
    [{}, restart],
    [{ reload: true }, { kind: 'images', images: {}, slots: [0], reloads: ['game'] }],
    [{ reload: true, use: { volumeMounts: [{ name: 'rules', subPath: 'mode' }] } }, restart],
    [{ reload: true, use: { ...FILES, envFrom: [{ configMapRef: { name: 'rules' } }] } }, restart],
    [
      { reload: true, initContainers: [{ name: 'render', ...FILES }] },
      { kind: 'other', where: 'ConfigMap rules of init container render' },
    ],
  ])('new content with %j', (options, expected) => {
    expect(diffRevisions(configured('a', options), configured('b', options))).toEqual(expected);
  });

  it('a return to a revision with reload restarts what its rollout has restarted', () => {
    expect(diffRevisions(configured('b'), configured('a', { reload: true }))).toEqual(restart);
  });

  it('a new name counts only with new content', () => {
    const before = configured('a', { name: 'rules-1' });
    expect(diffRevisions(before, configured('a'))).toEqual({ kind: 'metadata' });
    expect(diffRevisions(before, configured('b'))).toEqual(restart);
  });

  it('an annotation counts only if a variable has it', () => {
    const env = [{ name: 'MAP', valueFrom: { fieldRef: { fieldPath: "metadata.annotations['map']" } } }];
    expect(diffRevisions(annotated({}, env), annotated({ checksum: '2' }, env))).toEqual({ kind: 'metadata' });
    expect(diffRevisions(annotated({}, env), annotated({ map: 'dust' }, env))).toMatchObject({
      restarts: { game: 'the variable MAP' },
    });
  });
});

describe('the plan', () => {
  const templates = [configured('a'), configured('b')] as [PodTemplateSpec, PodTemplateSpec];

  it.each([
    [{}, 'close-gate'],
    [{ imageID: 'docker-pullable://game@sha256:1' }, 'close-gate'],
    [{ imageID: 'sha256:1' }, 'delete'],
    [{ imageID: 'docker.io/library/import-2026@sha256:1' }, 'delete'],
    [{ hasCopies: false }, 'delete'],
  ])('for a pod with %j is %s', (options, act) => {
    expect(update(podOf(templates[0], options), templates).moves).toMatchObject([{ act }]);
  });

  it('takes a pod out of service for a restart under HotPatchUpdate too', () => {
    const updateStrategy = { ...IN_PLACE, type: 'HotPatchUpdate' } as const;
    expect(update(podOf(templates[0]), templates, { updateStrategy }).moves).toMatchObject([{ act: 'close-gate' }]);
  });

  it('reloads without a hook before, and without a surge pod', () => {
    const reloaded = ['a', 'b'].map((hash) => configured(hash, { reload: true }));
    const spec = {
      updateStrategy: { ...IN_PLACE, maxUnavailable: 0, maxSurge: 1 },
      preDeleteUpdateStrategy: { hook: { templateName: 'drain' } },
    };
    expect(update(podOf(reloaded[0]!), reloaded, spec).moves).toMatchObject([{ act: 'patch-images', isReload: true }]);
  });

  it('counts minReadySeconds from the end of a reload', () => {
    const [from, template] = ['a', 'b'].map((hash) => configured(hash, { reload: true })) as typeof templates;
    const change = { from, to: { name: 'r2', template }, isHot: true };
    const pod = [-10_000, -7_500].reduce(
      (each, ms) => merge(each, buildImagePatch(each, change, NOW + ms)) as Pod,
      podOf(from),
    );
    expect(update(pod, [from, template]).reached).toBe(true);
    expect(update(pod, [from, template], { minReadySeconds: 30 })).toMatchObject({
      reached: false,
      lookAgainAtMs: NOW + 24_000,
    });
  });

  it('never retries a patch on a version whose delivery its plan has not seen', () => {
    const pod = podOf(templates[0]);
    const closed = merge(pod, buildReadinessGateOffPatch(pod, 'r2', NOW)) as Pod;
    const change = { from: templates[0], to: { name: 'r2', template: templates[1] } };
    const begun = merge(closed, buildImagePatch(closed, change, NOW)) as Pod;
    const [move] = update(begun, templates, {}, { nowMs: NOW + DELIVERY_MS }).moves;
    expect([closed, begun].map((each) => isMoveStillValid(each, move!, NOW))).toEqual([true, false]);
  });

  describe('after a patch that delivers files and closes the gate', () => {
    const change = { from: templates[0], to: { name: 'r2', template: templates[1] }, closesGate: true };
    const withReady = (pod: Pod, ready: object) =>
      merge(pod, { status: { conditions: [{ type: 'Ready', ...ready }] } }) as Pod;
    const BY_GATE = { status: 'False', reason: 'ReadinessGatesNotReady' };

    /** The patch is at NOW, and the answer 10 s later. */
    function findWaitMs(before: Pod, answer: object): number | undefined {
      const pod = withReady(merge(before, buildImagePatch(before, change, NOW)) as Pod, answer);
      const findUnreadySinceMs = () => NOW + 10_000;
      const restartsAfter = (ms: number) =>
        update(pod, templates, {}, { nowMs: NOW + ms, findUnreadySinceMs }).moves.length > 0;
      return [1_499, 1_500, 10_499, 10_500, 11_499, 11_500].find(restartsAfter);
    }

    it.each([
      [BY_GATE, 10_500],
      [{ status: 'False', reason: 'ContainersNotReady' }, 11_500],
      [{ status: 'True' }, undefined],
      // The node controller writes this for a kubelet that it has lost.
      [{ status: 'False' }, undefined],
    ])('the restart counts from the answer %j', (answer, ms) => {
      expect(findWaitMs(podOf(templates[0]), answer)).toBe(ms);
    });

    it.each<[string, (pod: Pod) => unknown]>([
      ['is unready', (pod) => withReady(pod, BY_GATE)],
      ['has a Ready that is older than its gate', (pod) => withReady(pod, { lastTransitionTime: iso(0) })],
      ['has another gate', (pod) => merge(pod, { spec: { readinessGates: [...pod.spec.readinessGates!, {}] } })],
    ])('the wait is fixed for a pod that %s', (_, edit) => {
      expect(findWaitMs(edit(podOf(templates[0])) as Pod, BY_GATE)).toBe(1_500);
    });

    function planWithPlayers(state: string, others: Pod[] = [], mark?: object) {
      const before = podOf(templates[0]);
      const delivered = withReady(merge(before, buildImagePatch(before, change, NOW)) as Pod, BY_GATE);
      const labeled = (pod: Pod, value: string) =>
        merge(pod, { metadata: { labels: { [PLAYERS_LABEL]: value } } }) as Pod;
      const marked = merge(delivered, {
        metadata: { annotations: { 'holdfast.dev/move': JSON.stringify(mark) ?? null } },
      }) as Pod;
      const pods = [labeled(marked, state), ...others.map((pod) => labeled(pod, 'empty'))];
      const spec = {
        replicas: pods.length,
        players: { protocol: 'A2S', port: 27015 },
        updateStrategy: { ...IN_PLACE, maxUnavailable: 2 },
      } as Partial<GameDeploymentSpec>;
      return update(delivered, templates, spec, { pods, findUnreadySinceMs: () => NOW }).moves;
    }

    it('the wait for players does not depend on a time that a replica forgets', () => {
      expect(planWithPlayers('occupied')).toMatchObject([{ act: 'mark' }]);
    });

    it('no further server is updated until this one has answered, unless it waits for players', () => {
      const other = merge(podOf(templates[0]), { metadata: { name: 'lobby-b', uid: 'b' } }) as Pod;
      expect(planWithPlayers('empty', [other])).toEqual([]);
      const moves = planWithPlayers('occupied', [other]);
      expect(moves).toMatchObject([{ act: 'mark' }]);
      expect(planWithPlayers('occupied', [other], (moves[0] as { mark: object }).mark)).toContainEqual(
        expect.objectContaining({ pod: 'lobby-b' }),
      );
    });
  });

  it('recreates a pod whose pin cannot be pulled', () => {
    const pod = podOf(templates[0]);
    pod.spec.containers[0]!.image = 'game:1-restart-1@sha256:1';
    pod.status!.containerStatuses![0]!.state = { waiting: { reason: 'ImagePullBackOff' } };
    expect(update(pod, templates).moves).toMatchObject([{ act: 'delete' }]);
  });

  it('takes a rollout no further while the next revision is unknown', () => {
    const spec = { config: [{ configMap: 'rules' }], updateStrategy: { maxSurge: 1 } };
    expect(update(podOf(templates[0]), templates, spec).moves).toEqual([]);
    expect(update(aPod('r2').build(), templates, spec).reached).toBe(false);
  });
});

describe('a restart', () => {
  it.each([
    ['game', 'game:latest-restart-1@sha256:1'],
    ['registry:5000/game@sha256:1', 'registry:5000/game:latest-restart-1@sha256:1'],
    ['game:7-restart-9@sha256:1', 'game:7-restart-10@sha256:1'],
  ])('turns %s into %s', (image, pin) => expect(nextPin(image, 'sha256:1')).toBe(pin));

  function requestRestart(from: PodTemplateSpec): Pod {
    const template = { ...from, metadata: { annotations: { [RESTARTED_IN_PLACE_AT]: iso(NOW) } } };
    const pod = podOf(from);
    return merge(pod, buildImagePatch(pod, { from, to: { name: 'r2', template } }, NOW)) as Pod;
  }

  it('waits for the files of a Secret', () => {
    const volumes = [{ name: 'rcon', secret: { secretName: 'rcon' } }];
    const pod = requestRestart({ spec: { ...annotated({}).spec, volumes } });
    expect(pod.spec.containers[0]?.image).toBe('game:1');
    expect(inPlaceStageOf(pod, NOW)).toMatchObject({ stage: 'restarting', untilMs: NOW + DELIVERY_MS });
  });

  it('is done although the kubelet reports no last state', () => {
    const pod = requestRestart(annotated({}));
    Object.assign(pod.status!.containerStatuses![0]!, {
      containerID: 'new',
      state: { running: { startedAt: iso(NOW + 1_000) } },
    });
    expect(isPatchPending(pod, NOW + 2_000)).toBe(false);
  });

  it('never counts as done if admission has undone the pin', () => {
    const [from, template] = [annotated({}), annotated({ [RESTARTED_IN_PLACE_AT]: '2026-11-30T12:00:00Z' })];
    const pod = podOf(from);
    const patched = merge(pod, buildImagePatch(pod, { from, to: { name: 'r2', template } }, NOW)) as Pod;
    expect(patched.spec.containers[0]?.image).toBe('game:1-restart-1@sha256:1');
    expect(inPlaceStageOf({ ...patched, spec: pod.spec }, NOW + 3_600_000).stage).toBe('restarting');
  });
});

describe('a restart that admission has spoiled', () => {
  const templates = [annotated({}), annotated({ [RESTARTED_IN_PLACE_AT]: iso(NOW) })];
  const change = { from: templates[0]!, to: { name: 'r2', template: templates[1]! } };
  const KEEP_PODS = { updateStrategy: { ...IN_PLACE, inPlaceUpdateStrategy: { fallback: 'Fail' } } } as const;
  const close = (pod: Pod) => merge(pod, buildReadinessGateOffPatch(pod, 'r2', NOW)) as Pod;
  const reject = (pod: Pod, revision = 'r2') =>
    merge(pod, {
      metadata: { annotations: { [REJECTION_ANNOTATION]: JSON.stringify({ revision, cause: 'no' }) } },
    }) as Pod;

  function storedAs(image: string): Pod {
    const closed = close(podOf(change.from));
    const pod = merge(closed, buildImagePatch(closed, change, NOW)) as Pod;
    return { ...pod, spec: { ...pod.spec, containers: [{ name: 'game', image }] } };
  }

  it('recreates the pod only for the revision of the dry run', () => {
    expect(update(reject(podOf(change.from)), templates).moves).toMatchObject([{ act: 'delete' }]);
    expect(update(reject(podOf(change.from), 'r9'), templates).moves).toMatchObject([{ act: 'close-gate' }]);
  });

  it.each([{}, KEEP_PODS])('first returns a pod in its grace period to service, with %j', (spec) => {
    expect(update(reject(close(podOf(change.from))), templates, spec).moves).toMatchObject([{ act: 'open-gate' }]);
  });

  it.each(['game:1', 'mirror/game:1-restart-1'])('applies the fallback once %s is stored', (image) => {
    expect(update(storedAs(image), templates).moves).toMatchObject([{ act: 'delete' }]);
    const { moves, blockers } = update(storedAs(image), templates, KEEP_PODS);
    expect([moves, blockers[0]?.reason]).toEqual([[], 'InPlaceNotPossible']);
  });

  it('does not let a later change of metadata wait for the restart', () => {
    const later = annotated({ [RESTARTED_IN_PLACE_AT]: iso(NOW), team: 'blue' });
    expect(update(storedAs('game:1'), [...templates, later]).moves).toMatchObject([{ act: 'delete' }]);
  });

  it('asks for players before it deletes a game that still runs', () => {
    const pod = merge(storedAs('game:1'), { metadata: { labels: { [PLAYERS_LABEL]: 'occupied' } } }) as Pod;
    const spec = { players: { protocol: 'A2S', port: 27015 } } as Partial<GameDeploymentSpec>;
    const [move] = update(pod, templates, spec).moves;
    expect(move).toMatchObject({ act: 'mark', mark: { revision: 'r2', untilEmpty: true } });
  });

  it('leaves a pin alone that the kubelet has yet to apply', () => {
    expect(update(storedAs('mirror/game:1-restart-1@sha256:1'), templates).moves).toEqual([]);
  });
});
