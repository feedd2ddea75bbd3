/** EndpointSlices as their controller writes them. */
import type { SimulatedObject } from './collection.ts';
import { addressOf, nodeName, uidOf } from './pods.ts';

/** The pods are of one Service, and are all ready. */
export function buildSlice(pods: readonly SimulatedObject[]): SimulatedObject {
  const { name, namespace } = pods[0]!;
  const labels = { 'kubernetes.io/service-name': name };
  const toJson = (version: number): string =>
    JSON.stringify({
      kind: 'EndpointSlice',
      apiVersion: 'discovery.k8s.io/v1',
      metadata: { name, namespace, uid: uidOf(`slice-${name}`), resourceVersion: String(version), labels },
      addressType: 'IPv4',
      ports: [{ name: 'game', port: 7777, protocol: 'UDP' }],
      endpoints: pods.map((pod, index) => ({
        addresses: [addressOf(index)],
        conditions: { ready: true, serving: true, terminating: false },
        nodeName: nodeName(index),
        targetRef: { kind: 'Pod', namespace, name: pod.name, uid: uidOf(pod.name) },
        zone: 'eu-west-1a',
      })),
    });
  return { name, namespace, labels, toJson };
}
