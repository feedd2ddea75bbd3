import { describe, expect, it } from 'vitest';
import { aPod, aWorkload } from '../../test/support/fixtures/pods.ts';
import { planAddress } from './address.ts';
import { ADDRESS_ANNOTATION, addressOf, HOST_PORTS_ANNOTATION } from './host-ports.ts';

const addresses = [{ type: 'ExternalIP', address: '203.0.113.7' }];
const node = { metadata: { name: 'node-1' }, status: { addresses } };
const WRITTEN = { [ADDRESS_ANNOTATION]: JSON.stringify({ ports: { game: 7000 }, addresses }) };
const PATH = "metadata.annotations['holdfast.dev/address']";

const file = (fieldPath: string) => ({ downwardAPI: { items: [{ path: 'file', fieldRef: { fieldPath } }] } });
const reader = (fieldPath: string) => ({ name: 'a', env: [{ name: 'A', valueFrom: { fieldRef: { fieldPath } } }] });
const podWith = (fields: object) =>
  aPod('r2')
    .annotated({ [HOST_PORTS_ANNOTATION]: '{"game":7000}' })
    .with(({ spec }) => Object.assign(spec, fields));

describe('a pod that has not started', () => {
  it.each([
    ['a file', { volumes: [file(PATH)] }],
    ['a file of all annotations', { volumes: [file('metadata.annotations')] }],
    ['a projected file', { volumes: [{ projected: { sources: [{ secret: {} }, file(PATH)] } }] }],
    ['a variable', { containers: [reader(PATH)] }],
    ['a variable of an init container', { initContainers: [reader(PATH)] }],
  ])('gets its address with its node, and only once, if it reads %s', (_, fields) => {
    const pod = podWith(fields).phase('Pending');
    expect(planAddress({ nowMs: 0, pod: pod.build() })).toBeUndefined();
    expect(planAddress({ nowMs: 0, pod: pod.build(), node })).toEqual(WRITTEN);
    expect(planAddress({ nowMs: 0, pod: pod.annotated(WRITTEN).build(), node })).toBeUndefined();
  });

  it('gets no write if it reads only other fields', () => {
    const fields = { volumes: [file("metadata.annotations['other']")], containers: [reader('metadata.name')] };
    expect(planAddress({ nowMs: 0, pod: podWith(fields).phase('Pending').build(), node })).toBeUndefined();
    expect(planAddress({ nowMs: 0, pod: podWith(fields).build(), node })).toEqual(WRITTEN);
  });
});

it("gives a pod with a fixed hostPort its node's addresses only in a fleet, and leaves the address of a claim as it was", () => {
  const ports = [{ name: 'game', containerPort: 7654, hostPort: 7777 }];
  const pod = aPod('r2').with(({ spec }) => Object.assign(spec.containers[0]!, { ports }));
  const workload = aWorkload({ fleet: { maxPods: 9 } });
  expect(planAddress({ nowMs: 0, pod: pod.build(), node, workload: aWorkload() })).toBeUndefined();
  const written = planAddress({ nowMs: 0, pod: pod.build(), node, workload })!;
  expect(written).toEqual({ [ADDRESS_ANNOTATION]: JSON.stringify({ ports: {}, addresses }) });
  const before = addressOf(pod.build());
  expect(addressOf(pod.annotated(written as Record<string, string>).build())).toEqual(before);
});
