import { describe, expect, it } from 'vitest';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { planAddress } from './address.ts';
import { ADDRESS_ANNOTATION, HOST_PORTS_ANNOTATION } from './host-ports.ts';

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
    expect(planAddress({ pod: pod.build() })).toBeUndefined();
    expect(planAddress({ pod: pod.build(), node })).toEqual(WRITTEN);
    expect(planAddress({ pod: pod.annotated(WRITTEN).build(), node })).toBeUndefined();
  });

  it('gets no write if it reads only other fields', () => {
    const fields = { volumes: [file("metadata.annotations['other']")], containers: [reader('metadata.name')] };
    expect(planAddress({ pod: podWith(fields).phase('Pending').build(), node })).toBeUndefined();
    expect(planAddress({ pod: podWith(fields).build(), node })).toEqual(WRITTEN);
  });
});
