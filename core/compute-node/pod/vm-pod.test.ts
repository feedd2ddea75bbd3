import { expect, test } from 'vitest';
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { toDefinition } from '../definition.ts';
import { DEVICES_RESOURCE, DISK_ROOT } from '../names.ts';
import type { PlacedVm } from '../observation.ts';
import { podMemoryMiB } from '../overhead.ts';
import { podRequests } from '../placement/requests.ts';
import type { NodeRuntime } from '../protocol.ts';
import { renderCleanupPod } from './cleanup-pod.ts';
import { readDrainSeconds } from './containers.ts';
import { renderVmPod } from './vm-pod.ts';

const PLACEMENT: Placement = {
  cluster: 'local',
  clusterUid: 'uid',
  node: 'n1',
  cpuMillis: 250,
  memoryMiB: podMemoryMiB({ vcpus: 1, memoryMiB: 128 }),
  instanceId: '00000000-0000-4000-8000-000000000001',
  state: 'Bound',
  placedAt: '2026-01-01T00:00:00Z',
};
const RUNTIME: NodeRuntime = {
  accelerator: 'tcg',
  protocol: 2,
  numaNodes: [],
  disks: [],
  agentImage: 'agent',
  vmImage: 'qemu',
  imagePullSecrets: [],
};
const UNPRIVILEGED = { network: { mode: 'User' }, root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } };

function render({ spec = {}, placement = PLACEMENT, runtime = RUNTIME, bootCount = 0, proxyLagMs = 2_000 } = {}): Pod {
  const vm = computeNode('db', spec, { placement, bootCount }) as PlacedVm;
  return renderVmPod({ vm, placement, runtime, proxyLagMs, definition: toDefinition(vm, placement, {}) });
}

const containersWith = ({ spec }: Pod, text: string): string[] =>
  [...spec.initContainers!, ...spec.containers]
    .filter((container) => JSON.stringify(container).includes(text))
    .map(({ name }) => name);

test.each([1, 3, 250, 8000])('the pod requests exactly a placement of %i millicores', (cpuMillis) => {
  const pod = render({ placement: { ...PLACEMENT, cpuMillis } });
  expect(podRequests(pod)).toEqual({ cpuMillis, memoryMiB: PLACEMENT.memoryMiB, pods: 1 });
});

test('only one short init container has privileges, and only the agent has the token', () => {
  expect(containersWith(render(), '"runAsUser":0')).toEqual(['prepare']);
  expect(containersWith(render(), '"add"')).toEqual(['prepare']);
  expect(containersWith(render(), 'serviceaccount')).toEqual(['agent']);
  expect(render().spec.automountServiceAccountToken).toBe(false);
  expect(JSON.stringify(render({ spec: UNPRIVILEGED }))).not.toMatch(/hostPath|"add"|"runAsUser":0/);
  const placement = { ...PLACEMENT, numaNode: 0 };
  expect(containersWith(render({ spec: { numa: { policy: 'SingleNode' } }, placement }), 'SYS_NICE')).toEqual(['vm']);
  expect(containersWith(render({ placement }), 'SYS_NICE')).toEqual([]);
});

test('qemu gets devices only for a TAP device or KVM', () => {
  const kvm = { ...RUNTIME, accelerator: 'kvm' } as const;
  expect(containersWith(render(), DEVICES_RESOURCE)).toEqual(['vm']);
  expect(containersWith(render({ spec: UNPRIVILEGED, runtime: kvm }), DEVICES_RESOURCE)).toEqual(['vm']);
  expect(containersWith(render({ spec: UNPRIVILEGED }), DEVICES_RESOURCE)).toEqual([]);
});

test('only a pod with a TAP device opts out of service meshes', () => {
  expect(render().metadata).toMatchObject({
    labels: { 'sidecar.istio.io/inject': 'false', 'istio.io/dataplane-mode': 'none' },
    annotations: { 'linkerd.io/inject': 'disabled' },
  });
  expect(JSON.stringify(render({ spec: UNPRIVILEGED }))).not.toMatch(/inject|dataplane-mode/);
});

test("in User mode, the ports of migrations and backups bypass a mesh, and the guest's do not", () => {
  const podAnnotations = { 'config.linkerd.io/skip-inbound-ports': '22' };
  const network = { mode: 'User', ports: [{ port: 29_701 }], podAnnotations };
  expect(render({ spec: { network } }).metadata.annotations).toMatchObject({
    'traffic.sidecar.istio.io/excludeInboundPorts': expect.stringMatching(/^29700,29702,.*,29799$/),
    'traffic.sidecar.istio.io/excludeOutboundPorts': expect.stringMatching(/^29700,29701,.*,29799$/),
    'config.linkerd.io/skip-inbound-ports': expect.stringMatching(/^22,29700,29702,.*,29799$/),
    'config.linkerd.io/skip-outbound-ports': expect.stringMatching(/^29700,29701,.*,29799$/),
  });
});

test('a pod in Nat mode is that of Bridge mode', () => {
  expect(render({ spec: { network: { mode: 'Nat' } } }).spec).toEqual(render().spec);
});

test("a pod in Attached mode has a TAP device, and asks for a network of the VM's namespace", () => {
  const pod = render({ spec: { network: { mode: 'Attached', attachment: 'lan' } } });
  expect(JSON.parse(pod.metadata.annotations!['k8s.v1.cni.cncf.io/networks']!)).toEqual([
    { name: 'lan', namespace: pod.metadata.namespace, interface: 'attached0' },
  ]);
  expect(containersWith(pod, 'NET_ADMIN')).toEqual(['prepare']);
  expect(containersWith(pod, DEVICES_RESOURCE)).toEqual(['vm']);
  expect(JSON.stringify(render())).not.toContain('k8s.v1.cni.cncf.io');
});

test('a VM that has booted no longer needs its image', () => {
  expect(containersWith(render(), 'example/guest')).toEqual(['container-disk']);
  expect(containersWith(render({ bootCount: 1 }), 'example/guest')).toEqual([]);
});

test('the pod tolerates node outages without a time limit, and the taints of the spec', () => {
  const spec = { placement: { tolerations: [{ key: 'a' }, { key: 'b', value: 'c' }] } };
  expect(render({ spec }).spec.tolerations).toEqual([
    { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute' },
    { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' },
    { key: 'a', operator: 'Exists' },
    { key: 'b', operator: 'Equal', value: 'c' },
  ]);
});

test('the cleanup pod removes one directory', () => {
  const [container] = renderCleanupPod(PLACEMENT, RUNTIME).spec.containers;
  expect(container?.command).toEqual(['rm', '-rf', `${DISK_ROOT}/${PLACEMENT.instanceId}`]);
});

test.each(['', '..', `${PLACEMENT.instanceId}/..`])('the instance ID "%s" never becomes a path', (instanceId) => {
  const placement = { ...PLACEMENT, instanceId };
  expect(() => renderCleanupPod(placement, RUNTIME)).toThrow('instanceId');
  expect(() => render({ placement })).toThrow('instanceId');
});

test("a guest with a probe outlasts its cluster's proxies, and keeps its whole grace period", () => {
  const machine = { vcpus: 1, memoryMiB: 128, readinessProbe: { tcpSocket: { port: 22 } } };
  const probed = { placement: { ...PLACEMENT, machine } as Placement, spec: { terminationGracePeriodSeconds: 60 } };
  const pods = [render(probed), render({ ...probed, proxyLagMs: 11_000 }), render({ proxyLagMs: 11_000 })];
  expect(pods.map(readDrainSeconds)).toEqual([3, 12, 0]);
  expect(pods[1]!.spec.terminationGracePeriodSeconds).toBe(72);
});
