/** An admission policy rejects the pods or revisions of a valid template. The workload recovers once it is removed. */
import { expect } from 'vitest';
import type { GameFixture, WorkloadScenarios } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

const ADMISSION = 'admissionregistration.k8s.io/v1';

/** A resource whose creation a policy denies, and an object to probe the policy with. */
interface PolicyTarget {
  apiGroup: string;
  resource: string;
  probe: object;
}
const metadata = { name: 'probe' };
const containers = [{ name: 'game', image: 'game:1' }];
const PODS: PolicyTarget = {
  ...{ apiGroup: '', resource: 'pods' },
  probe: { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers } },
};
const REVISIONS: PolicyTarget = {
  ...{ apiGroup: 'apps', resource: 'controllerrevisions' },
  probe: { apiVersion: 'apps/v1', kind: 'ControllerRevision', metadata, revision: 1, data: {} },
};

/** The API server applies policy changes with a short delay. */
const untilPolicyApplied = (ns: GameNamespace, { resource, probe }: PolicyTarget, isDenied: boolean) =>
  ns.eventually(`${resource} are ${isDenied ? 'denied' : 'admitted'}`, async () => {
    const args = ['-n', ns.name, 'create', '--dry-run=server', '-o', 'name', '-f', '-'];
    const { code } = await ns.fixture.kubectl(args, JSON.stringify(probe));
    return (code !== 0) === isDenied;
  });

const policyName = (ns: GameNamespace, { resource }: PolicyTarget): string => `no-${resource}-${ns.name}`;

async function createDenyPolicy(fixture: GameFixture, ns: GameNamespace, target: PolicyTarget): Promise<void> {
  const { apiGroup, resource } = target;
  const policy = policyName(ns, target);
  const resourceRules = [{ apiGroups: [apiGroup], apiVersions: ['v1'], operations: ['CREATE'], resources: [resource] }];
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': ns.name } };
  const validations = [{ expression: 'false', message: `no ${resource} today` }];
  const items = [
    {
      kind: 'ValidatingAdmissionPolicy',
      spec: { matchConstraints: { resourceRules, namespaceSelector }, validations },
    },
    { kind: 'ValidatingAdmissionPolicyBinding', spec: { policyName: policy, validationActions: ['Deny'] } },
  ].map((item) => ({ apiVersion: ADMISSION, metadata: { name: policy }, ...item }));
  const list = { apiVersion: 'v1', kind: 'List', items };
  expect(await fixture.kubectl(['apply', '-f', '-'], JSON.stringify(list))).toMatchObject({ code: 0 });
  await untilPolicyApplied(ns, target, true);
}

async function deleteDenyPolicy(fixture: GameFixture, ns: GameNamespace, target: PolicyTarget): Promise<void> {
  for (const kind of ['validatingadmissionpolicybinding', 'validatingadmissionpolicy'])
    await fixture.kubectl(['delete', kind, policyName(ns, target)]);
  await untilPolicyApplied(ns, target, false);
}

export const rejectedFirstTemplate: WorkloadScenarios = {
  'creates pods on the next spec edit after the policy is removed': async (fixture) => {
    const ns = await fixture.namespace('rejected-first');
    await createDenyPolicy(fixture, ns, PODS);
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    expect(await ns.untilReason('lobby', 'Ready', 'InvalidTemplate')).toMatch(/no pods today.* \(since .*Z\)\.$/);
    await deleteDenyPolicy(fixture, ns, PODS);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
  },

  'creates pods on the next resync after the policy is removed': async (fixture) => {
    const ns = await fixture.namespace('rejected-resync');
    await createDenyPolicy(fixture, ns, PODS);
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    const { metadata } = await ns.until('the template is rejected', 'lobby', ({ status }) =>
      (status?.conditions ?? []).some(({ reason }) => reason === 'InvalidTemplate'),
    );
    await deleteDenyPolicy(fixture, ns, PODS);
    // The dispatcher sends this signal every five minutes to workloads that appear stale.
    const handle = fixture.temporalClient.workflow.getHandle(ns.workloadId('lobby'));
    await handle.signal('wake', { uid: metadata.uid, reason: 'resync' });
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
  },

  'reports a rejected ControllerRevision and rolls out once it is admitted': async (fixture) => {
    const ns = await fixture.namespace('rejected-revision');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    await ns.untilReady('lobby');
    await createDenyPolicy(fixture, ns, REVISIONS);
    await ns.apply(gameDeployment('lobby', { replicas: 2, image: 'game:2' }));
    expect(await ns.untilReason('lobby', 'Stalled', 'RevisionRefused')).toContain('no controllerrevisions today');
    // The status is for the new generation, but omits `updatedReplicas` because the update revision is still unknown.
    expect((await ns.workload('lobby')).status).toMatchObject({ observedGeneration: 2, availableReplicas: 2 });
    expect((await ns.workload('lobby')).status).not.toHaveProperty('updatedReplicas');
    await deleteDenyPolicy(fixture, ns, REVISIONS);
    await ns.untilPods({ 'game:2': 2 });
    await ns.untilReady('lobby');
  },
};
