import { expect, test } from 'vitest';
import { extractFields } from './applied-fields.ts';

const SERVICE = {
  metadata: {
    name: 'web',
    labels: { 'app.kubernetes.io/name': 'web', team: 'shop' },
    annotations: { note: 'theirs' },
    finalizers: ['a.dev/first', 'b.dev/second'],
    ownerReferences: [
      { uid: '1', name: 'one' },
      { uid: '2', name: 'two' },
    ],
  },
  spec: {
    clusterIP: '10.0.0.1',
    externalIPs: ['192.0.2.1', '192.0.2.2'],
    selector: { app: 'web', tier: 'front' },
    ports: [
      { port: 443, protocol: 'TCP', nodePort: 30443 },
      { port: 53, protocol: 'UDP', name: 'udp' },
      { port: 53, protocol: 'TCP', name: 'tcp' },
    ],
  },
};
const inMetadata = (owned: object) => extractFields(SERVICE, { 'f:metadata': owned }).metadata;
const inSpec = (owned: object) => extractFields(SERVICE, { 'f:spec': owned }).spec;

test('takes only the listed keys of a map', () => {
  expect(inMetadata({ 'f:labels': { '.': {}, 'f:app.kubernetes.io/name': {} } })).toEqual({
    labels: { 'app.kubernetes.io/name': 'web' },
  });
});

test('takes all of an atomic map, list or item', () => {
  const { selector, externalIPs } = SERVICE.spec;
  expect(inSpec({ 'f:selector': {}, 'f:externalIPs': {} })).toEqual({ selector, externalIPs });
  expect(inMetadata({ 'f:ownerReferences': { 'k:{"uid":"2"}': {} } })).toEqual({
    ownerReferences: [{ uid: '2', name: 'two' }],
  });
});

test('takes nothing from a container that was applied empty', () => {
  expect(inMetadata({ 'f:annotations': {}, 'f:finalizers': { '.': {} } })).toEqual({ annotations: {}, finalizers: [] });
  expect(inSpec({ 'f:ports': {}, 'f:sessionAffinityConfig': {} })).toEqual({ ports: [], sessionAffinityConfig: {} });
});

test('finds items by all their keys, keeps their order, and leaves out their defaults', () => {
  const ports = {
    'k:{"port":53,"protocol":"TCP"}': { '.': {}, 'f:port': {}, 'f:name': {} },
    'k:{"port":443,"protocol":"TCP"}': { '.': {}, 'f:port': {} },
  };
  expect(inSpec({ 'f:ports': ports })).toEqual({ ports: [{ port: 443 }, { port: 53, name: 'tcp' }] });
});

test('finds items by value and by index', () => {
  expect(inMetadata({ 'f:finalizers': { '.': {}, 'v:"b.dev/second"': {} } })).toEqual({ finalizers: ['b.dev/second'] });
  expect(inSpec({ 'f:externalIPs': { 'i:1': {} } })).toEqual({ externalIPs: ['192.0.2.2'] });
});

test('leaves out what the object does not have', () => {
  expect(inSpec({ 'f:publishNotReadyAddresses': {}, 'f:constructor': {}, 'f:other': { 'f:a': {} } })).toStrictEqual({});
  expect(extractFields(SERVICE)).toEqual({});
});
