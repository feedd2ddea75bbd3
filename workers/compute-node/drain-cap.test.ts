import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import {
  INSTANCE_LABEL,
  instanceName,
  NAME_LABEL,
  PROTECTED_LABEL,
  TAINTED_AT_ANNOTATION,
} from '../../core/compute-node/names.ts';
import { listBypassedTaints } from '../../core/compute-node/pod/evicting-taints.ts';
import { renderHoldPod } from '../../core/compute-node/pod/hold-pods.ts';
import { deadlineAfter } from '../../core/pods/drain-cap.ts';
import { CORDON_TAINT, KARPENTER_TAINT } from '../../core/well-known-keys.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { unprotectOverdueVms } from './drain-cap.ts';

useTestClock('manual');

const effect = 'NoSchedule';
const cordon = { key: CORDON_TAINT, effect, timeAdded: iso(NOW) };

test.for([
  ['is cordoned', { unschedulable: true, taints: [cordon] }, undefined, true],
  ['has just been uncordoned', { taints: [cordon] }, undefined, false],
  ['has a cordon without a time yet', { unschedulable: true }, undefined, false],
  [
    'the Cluster Autoscaler removes',
    { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', value: `${NOW / 1000}`, effect }] },
    undefined,
    true,
  ],
  ['Karpenter has only chosen', { taints: [{ key: KARPENTER_TAINT, effect }] }, undefined, false],
  ['Karpenter deletes', { taints: [{ key: KARPENTER_TAINT, effect }] }, iso(NOW), true],
] as const)('the cap and a VM on a node that %s', async ([, spec, deletionTimestamp, isUnprotected]) => {
  vi.setSystemTime(NOW);
  const cache = new ClusterCache();
  cache.deadlineAfter = (startMs) => deadlineAfter(startMs, 60_000, Date.now());
  cache.nodes.replace(
    [{ metadata: { name: 'n', uid: 'n', resourceVersion: '1', deletionTimestamp }, spec } as never],
    '1',
  );
  const labels = { [NAME_LABEL]: 'db', [PROTECTED_LABEL]: 'true' };
  const metadata = { namespace: 'team', name: 'vm-db', uid: 'uid', resourceVersion: '1', labels };
  cache.pods.replace([{ metadata, spec: { nodeName: 'n', containers: [] } }], '1');
  const [patch, record] = [vi.fn(), vi.fn()];
  const clusters = { list: () => [{ connection: { cache, client: { patch }, isFresh: () => true } }] };
  const computeNodes = { get: () => ({ metadata: { name: 'db' } }) };
  onTestFinished(unprotectOverdueVms({ log: console, recorder: { record }, clusters, computeNodes } as never));
  await vi.advanceTimersByTimeAsync(59_000);
  expect(patch).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(2_000);
  const sent = [patch.mock.calls[0]?.[2].body.metadata.labels, record.mock.calls[0]?.[0].reason];
  expect(sent).toEqual(isUnprotected ? [{ [PROTECTED_LABEL]: null }, 'DrainCapReached'] : [undefined, undefined]);
});

test.for([
  ['does not tolerate it', [], [], true],
  ['got a pod in spite of it', [], [{ key: 'repair', operator: 'Exists', effect: 'NoExecute' }], true],
  ['tolerates it', [{ key: 'repair' }], [], false],
  ['tolerated it when its pod was created', [], [{ key: 'repair', operator: 'Exists' }], false],
] as const)('the cap on a NoExecute taint, and a VM that %s', async ([, ofSpec, tolerations, isDeleted]) => {
  vi.setSystemTime(NOW);
  const cache = new ClusterCache();
  cache.deadlineAfter = (startMs) => deadlineAfter(startMs, 60_000, Date.now());
  const spec = { taints: [{ key: 'repair', effect: 'NoExecute' }] };
  cache.nodes.replace([{ metadata: { name: 'n', uid: 'n', resourceVersion: '1' }, spec }], '1');
  const hold = renderHoldPod('n', 'hold', { vmImage: 'vm', imagePullSecrets: [] });
  const annotations = { [TAINTED_AT_ANNOTATION]: JSON.stringify({ repair: iso(NOW) }) };
  const labels = { [NAME_LABEL]: 'db', [INSTANCE_LABEL]: 'id' };
  const metadata = { namespace: 'team', name: instanceName('db', 'id'), uid: 'uid', resourceVersion: '1', labels };
  const pod = { metadata, spec: { nodeName: 'n', containers: [], tolerations } };
  cache.pods.replace(
    [pod, { ...hold, metadata: { ...hold.metadata, uid: 'h', resourceVersion: '1', annotations } }],
    '1',
  );
  const client = { delete: vi.fn(), patch: vi.fn() };
  const clusters = { list: () => [{ connection: { cache, client, isFresh: () => true } }] };
  const computeNodes = { get: () => ({ metadata: { name: 'db' }, spec: { placement: { tolerations: ofSpec } } }) };
  onTestFinished(unprotectOverdueVms({ log: console, recorder: { record: vi.fn() }, clusters, computeNodes } as never));
  const listBypassed = () => listBypassedTaints({ kind: 'instance', ...cache.describeNode('n', []) });
  await vi.advanceTimersByTimeAsync(59_000);
  expect([client.delete.mock.calls, listBypassed()]).toEqual([[], spec.taints]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([client.delete.mock.calls[0]?.[1].name, listBypassed()]).toEqual([isDeleted ? metadata.name : undefined, []]);
  expect(client.patch).not.toHaveBeenCalled();
});
