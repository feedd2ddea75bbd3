/** The game and its matchmaker must see the same address and ports, although only the allocator has the pod's spec. */
import { expect, it } from 'vitest';
import { viewAddress } from '../../core/claims/agones-view.ts';
import { revisionTemplateOf } from '../../core/config-maps/template.ts';
import { planAddress } from '../../core/pods/address.ts';
import { PLACEHOLDER_SDK, SDK_CONTAINER, SETTINGS_VARIABLE, withRevisionSdk } from '../../core/pods/agones-sdk.ts';
import { findContainer } from '../../core/pods/containers.ts';
import { type HostPorts, withHostPorts } from '../../core/pods/host-ports.ts';
import { newPod } from '../../core/pods/new-pod.ts';
import { fieldsOf, itemsOf } from '../../core/util/plain-json.ts';
import type { Service } from '../../crds/gateway.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { aServiceOf, BALANCER_IP, OWN_BALANCER, withIngress } from '../../test/support/fixtures/services.ts';
import { Sidecar } from './sidecar.ts';

const NODE_IP = { type: 'ExternalIP', address: '203.0.113.7' };
const POD_IP = { type: 'PodIP', address: '10.0.0.7' };
const node = { metadata: { name: 'node-1' }, status: { addresses: [NODE_IP] } };
const port = (name: string | undefined, containerPort: number, rest = {}) => ({ name, containerPort, ...rest });

function createPod(ports: object[], chosen: HostPorts) {
  const voice = { name: 'voice', restartPolicy: 'Always', ports: [port('voice', 5000, { hostPort: 5001 })] };
  const initContainers = [{ name: 'setup', ports: [port('setup', 80)] }, voice];
  const template = { spec: { containers: [{ name: 'game', ports }], initContainers } };
  const workload = aWorkload({ template, fleet: { maxPods: 9, agonesSdk: true } });
  const plain = newPod(workload, { name: 'r1', number: 1, template: revisionTemplateOf(workload) }, 'lobby-a');
  const pod = withRevisionSdk(withHostPorts(plain, chosen), workload, PLACEHOLDER_SDK);
  pod.spec.containers.unshift({ name: 'injected', ports: [port('proxy', 15_090, { hostPort: 15_090 })] });
  return { ...pod, status: { podIPs: [{ ip: POD_IP.address }] } };
}

it.each<[string, object[], HostPorts, HostPorts, boolean]>([
  ['no host port', [port('game', 7654), port(undefined, 80)], {}, { game: 7654 }, false],
  ['a fixed hostPort', [port('web', 80), port('game', 7654, { hostPort: 7777 })], {}, { game: 7777, web: 80 }, true],
  [
    'spec.hostPorts, and both protocols',
    [port('web', 80), port('game-udp', 7654, { protocol: 'UDP' }), port('game-tcp', 7654), port('query', 7655)],
    { query: 8000, 'game-tcp': 7000 },
    { query: 8000, 'game-tcp': 7000, 'game-udp': 7000, web: 80 },
    true,
  ],
])('a server with %s', (_, declared, chosen, wanted, isOnNode) => {
  const pod = createPod(declared, chosen);
  const variables = itemsOf(findContainer(pod.spec, SDK_CONTAINER)!.env).map(fieldsOf);
  const settings = JSON.parse(String(variables.find(({ name }) => name === SETTINGS_VARIABLE)!.value));
  const readFiles = () => ({ metadata: structuredClone(pod.metadata), spec: { containers: [] } });
  const unreachable = { patch: () => Promise.reject(new Error('closed')), nowMs: () => 0, log: () => {} };
  const sidecar = new Sidecar(settings, { ...readFiles(), status: pod.status }, unreachable);
  expect(sidecar.isStarted).toBe(!isOnNode);

  Object.assign(pod.metadata.annotations!, planAddress({ nowMs: 0, pod, node }));
  sidecar.tick(readFiles());
  const addresses = isOnNode ? [NODE_IP, POD_IP] : [POD_IP];
  const ports = Object.entries({ ...wanted, voice: 5000 }).map(([name, port]) => ({ name, port }));
  const view = { address: addresses[0]!.address, addresses, ports };
  expect(viewAddress(pod)).toEqual(view);
  expect([sidecar.isStarted, sidecar.get().status]).toMatchObject([true, view]);
});

it('a server with a Service starts only with its address, and stays started without it', () => {
  const workload = aWorkload({ serviceTemplate: OWN_BALANCER, fleet: { maxPods: 9, agonesSdk: true } });
  const plain = newPod(workload, { name: 'r1', number: 1, template: revisionTemplateOf(workload) }, 'lobby-a');
  const pod = { ...withRevisionSdk(plain, workload, PLACEHOLDER_SDK), status: { podIPs: [{ ip: POD_IP.address }] } };
  const variables = itemsOf(findContainer(pod.spec, SDK_CONTAINER)!.env).map(fieldsOf);
  const settings = JSON.parse(String(variables.find(({ name }) => name === SETTINGS_VARIABLE)!.value));
  const unreachable = { patch: () => Promise.reject(new Error('closed')), nowMs: () => 0, log: () => {} };
  const sidecar = new Sidecar(settings, structuredClone(pod), unreachable);
  const deliver = (service: Service): boolean => {
    const merged = { ...pod.metadata.annotations, ...planAddress({ nowMs: 0, pod, node, workload, service }) };
    pod.metadata.annotations = JSON.parse(JSON.stringify(merged, (_, value) => value ?? undefined));
    sidecar.tick(structuredClone(pod));
    return sidecar.isStarted;
  };
  const pending = aServiceOf('lobby-a');
  expect([deliver(pending), deliver(withIngress(pending, { ip: BALANCER_IP }))]).toEqual([false, true]);
  expect(sidecar.get().status).toMatchObject({ address: BALANCER_IP, ports: [{ name: 'game', port: 7003 }] });
  expect(deliver(pending)).toBe(true);
});
