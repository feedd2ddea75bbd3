/** In-place updates in which the container status does not name the image of the template. */

import { expect } from 'vitest';
import { KUBELET_MARGIN_MS } from '../../../core/pods/in-place/completion.ts';
import { describeContainerFailure, revisionOf } from '../../../core/pods/predicates.ts';
import { GATE_CLOSED_REASON, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { defaultKubernetesVersion, NEWEST_KUBERNETES } from '../../../tools/devstack/binaries.ts';
import { iso } from '../../support/fixtures/pods.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { conditionOf, type GameNamespace, restartsOf, uidsAndRestartsOf, uidsOf } from './game-namespace.ts';
import { gameDeployment, type ManifestOverrides, WITHOUT_PULLS } from './manifests.ts';

const PINNED = `game@sha256:${'a'.repeat(64)}`;
const WITHOUT_OBSERVED_GENERATION = { 'holdfast.dev/kwok-observed-generation': 'false' };
/** Longer than the test timeout, so a test fails if its update waits for the completion deadline. */
const GRACE_SECONDS = 3_600;

async function createLobby(ns: GameNamespace, changes: ManifestOverrides = {}): Promise<Pod[]> {
  const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
  const manifest = gameDeployment('lobby', { replicas: 2, updateStrategy, ...changes });
  const { template } = manifest.spec as { template: { spec: object } };
  Object.assign(template.spec, { terminationGracePeriodSeconds: GRACE_SECONDS });
  await ns.apply(manifest);
  await ns.untilReady('lobby');
  return ns.pods();
}

async function rollOut(ns: GameNamespace, image: string, stored = image): Promise<Pod[]> {
  await ns.setImage('lobby', image);
  const { status } = await ns.untilReady('lobby');
  const pods = await ns.untilPods({ [stored]: 2 });
  expect(pods.map(revisionOf)).toEqual([status?.updateRevision, status?.updateRevision]);
  return pods;
}

/** Makes admission resolve every image in the namespace to one digest. */
async function pinImages(ns: GameNamespace): Promise<void> {
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: ns.name } };
  const expression = `[JSONPatch{op: "replace", path: "/spec/containers/0/image", value: "${PINNED}"}]`;
  const spec = {
    reinvocationPolicy: 'Never',
    matchConstraints: {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': ns.name } },
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'], resources: ['pods'] }],
    },
    mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
  };
  await ns.apply(
    { ...common, kind: 'MutatingAdmissionPolicy', spec },
    { ...common, kind: 'MutatingAdmissionPolicyBinding', spec: { policyName: ns.name } },
  );
  await ns.eventually('the admission policy is active', async () =>
    (await ns.kubectl('run', 'probe', '--image=game:1', '--dry-run=server', '-o', 'json')).includes(PINNED),
  );
}

/** Leaves the pod as an earlier release did after a patch that admission undid. */
async function leaveStuck(ns: GameNamespace, pod: Pod, deadlineMs: number): Promise<void> {
  const { imageID, containerID, restartCount } = pod.status!.containerStatuses![0]!;
  const state = {
    revision: revisionOf(pod),
    updateTimestamp: iso(deadlineMs - KUBELET_MARGIN_MS - GRACE_SECONDS * 1000),
    lastContainerStatuses: { game: { imageID, containerID, restartCount } },
    podGeneration: 2,
  };
  const gate = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: state.revision };
  const running = { startedAt: iso(Date.parse(state.updateTimestamp) - 60_000) };
  const patch = {
    metadata: { annotations: { [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(state) } },
    status: { conditions: [gate], containerStatuses: [{ ...pod.status!.containerStatuses![0], state: { running } }] },
  };
  await ns.kubectl('patch', 'pod', pod.metadata.name, '--subresource=status', '-p', JSON.stringify(patch));
}

/** MutatingAdmissionPolicy needs Kubernetes 1.36 or newer, as in the full tier. */
const withMutatingPolicy: WorkloadScenarios = {
  'an update and its rollback complete without a restart when admission pins the digest': async (fixture) => {
    const ns = await fixture.namespace('pinned');
    await pinImages(ns);
    const before = uidsAndRestartsOf(await createLobby(ns));
    expect(uidsAndRestartsOf(await rollOut(ns, 'game:2', PINNED))).toEqual(before);
    expect(uidsAndRestartsOf(await rollOut(ns, 'game:1', PINNED))).toEqual(before);
  },
};

export const inPlaceCompletion: WorkloadScenarios = {
  ...(defaultKubernetesVersion() === NEWEST_KUBERNETES && withMutatingPolicy),

  'a new tag of the same digest completes without observedGeneration': async (fixture) => {
    const ns = await fixture.namespace('same-digest');
    const before = await createLobby(ns, { podAnnotations: WITHOUT_OBSERVED_GENERATION });
    const { image, imageID } = before[0]!.status!.containerStatuses![0]!;
    for (const { status } of await rollOut(ns, 'game:1-alias')) {
      expect(status?.observedGeneration).toBeUndefined();
      expect(status?.containerStatuses).toMatchObject([{ image, imageID, restartCount: 1 }]);
    }
  },

  'a pod left stuck by an earlier release returns to service at its completion deadline': async (fixture) => {
    const ns = await fixture.namespace('left-stuck');
    const before = await createLobby(ns, { image: PINNED });
    const distantMs = Date.now() + 1_800_000;
    await leaveStuck(ns, before[0]!, distantMs);
    await ns.until('it reports the deadline', 'lobby', (workload) =>
      (conditionOf(workload, 'Ready')?.message ?? '').includes(`waiting until ${iso(distantMs)}`),
    );
    const soonMs = Date.parse(iso(Date.now() + 4_000));
    await leaveStuck(ns, before[0]!, soonMs);
    expect(uidsAndRestartsOf(await ns.untilPods({ [PINNED]: 2 }))).toEqual(uidsAndRestartsOf(before));
    expect(Date.now()).toBeGreaterThanOrEqual(soonMs);
  },

  'a rollback to a digest completes without observedGeneration': async (fixture) => {
    const ns = await fixture.namespace('digest-rollback');
    const before = await createLobby(ns, {
      image: PINNED,
      podAnnotations: WITHOUT_OBSERVED_GENERATION,
      annotations: WITHOUT_PULLS,
    });
    await ns.setImage('lobby', 'game:404');
    await ns.eventually('a pull fails', async () =>
      (await ns.pods()).some((pod) => describeContainerFailure(pod)?.includes('Pull')),
    );
    const after = await rollOut(ns, PINNED);
    expect(uidsOf(after)).toEqual(uidsOf(before));
    expect(after.map(restartsOf).sort((a, b) => a - b)).toEqual([0, 1]);
  },
};
