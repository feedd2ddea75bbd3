import { expect, test } from 'vitest';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { ownerReference } from '../pods/new-pod.ts';
import { READINESS_GATE } from '../well-known-keys.ts';
import { ALLOW_REMOVAL_ANNOTATION, getProtectingHook } from './protection.ts';

const hook = { templateName: 'drain' };
const workload = aWorkload({ preDeleteUpdateStrategy: { hook } });
const node = (status: string) => ({ status: { conditions: [{ type: 'Ready', status }] } }) as Node;
const withMetadata = (fields: object) => (pod: Pod) => Object.assign(pod.metadata, fields);
const pod = () => aPod('r1').with(withMetadata({ ownerReferences: [ownerReference(workload)] }));
const waiting = (reason: string) =>
  pod().with(({ status }) => Object.assign(status!.containerStatuses![0]!, { state: { waiting: { reason } } }));
const disrupted = (reason: string) => pod().condition({ type: 'DisruptionTarget', status: 'True', reason });
const GATE_CLOSED = { type: READINESS_GATE, status: 'False' } as const;

test.each([
  ['is ready', pod()],
  ['is not ready, as a draining server often is', pod().notReady()],
  ['restarts for an in-place update', waiting('ContainerCreating').condition(GATE_CLOSED)],
  ['survived an earlier eviction', disrupted('EvictionByEvictionAPI')],
  ['has the override set to false', pod().annotated({ [ALLOW_REMOVAL_ANNOTATION]: 'false' })],
])('protects a pod that %s', (_, builder) => {
  expect(getProtectingHook(builder.build(), workload, node('True'))).toBe(hook);
});

test.each([
  ['is pending', pod().phase('Pending')],
  ['has failed', pod().phase('Failed')],
  ['is terminating', pod().with(withMetadata({ deletionTimestamp: iso(NOW) }))],
  ['is crash-looping', waiting('CrashLoopBackOff')],
  ['is stuck in an in-place update', waiting('ImagePullBackOff').condition(GATE_CLOSED)],
  ['is preempted', disrupted('PreemptionByScheduler')],
  ['does not tolerate a taint', disrupted('DeletionByTaintManager')],
  ['has the override', pod().annotated({ [ALLOW_REMOVAL_ANNOTATION]: 'true' })],
])('does not protect a pod that %s', (_, builder) => {
  expect(getProtectingHook(builder.build(), workload, node('True'))).toBeUndefined();
});

test.each([node('Unknown'), node('False'), undefined])('does not protect a pod on node %j', (dead) => {
  expect(getProtectingHook(pod().build(), workload, dead)).toBeUndefined();
});

test.each([
  ['has no hook', aWorkload()],
  ['is being deleted', { ...workload, metadata: { ...workload.metadata, deletionTimestamp: iso(NOW) } }],
  ['was recreated', { ...workload, metadata: { ...workload.metadata, uid: 'other' } }],
])('does not protect a pod whose workload %s', (_, owner) => {
  expect(getProtectingHook(pod().build(), owner, node('True'))).toBeUndefined();
});
