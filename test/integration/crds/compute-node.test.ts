import { afterAll, beforeAll, expect, test } from 'vitest';
import { admitLocally } from '../../../apps/client/plan/local-admission.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { computeNodeDefinition } from '../../../crds/compute/compute-node.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { merge } from '../../support/strategic-merge.ts';
import {
  type ApiResponse,
  type CustomResourceServer,
  getCollectionPath,
  startCustomResourceServer,
} from './custom-resource-server.ts';
import { change, type Manifest, makeComputeNode } from './objects.ts';

const COLLECTION = getCollectionPath(makeComputeNode());

let server: CustomResourceServer;
beforeAll(async () => {
  server = await startCustomResourceServer();
});
afterAll(() => server?.stop());

/**
 * Creates a minimal ComputeNode with the fields of `spec`, and applies a merge patch to its spec.
 * `holdfast plan --dry-run=client` has its own copy of the rules, so it must come to the API server's result.
 */
async function edit(spec: object, patch: object, status?: object): Promise<ApiResponse> {
  const vm = makeComputeNode();
  const created = await server.api('POST', COLLECTION, {
    ...vm,
    metadata: { generateName: 'vm-' },
    spec: { ...vm.spec, ...spec },
  });
  expect(created).toMatchObject({ status: 201 });
  const path = `${COLLECTION}/${(created.body as Manifest).metadata.name}`;
  const stored = status === undefined ? created : await server.api('PATCH', `${path}/status`, { status });
  const response = await server.api('PATCH', path, { spec: patch });
  const live = stored.body as KubernetesObject;
  const plan = () => admitLocally(fieldsOf(merge(live, { spec: patch })), live);
  if (response.status === 200) expect(plan).not.toThrow();
  else expect(plan).toThrow(UserFacingError);
  return response;
}

function expectRejection(response: ApiResponse, field: string, message: string): void {
  const cause = expect.objectContaining({ field, message: expect.stringContaining(message) });
  expect(response).toMatchObject({ status: 422, body: { details: { causes: expect.arrayContaining([cause]) } } });
}

type Row = [field: string, value: unknown, otherValue: unknown];
const IMAGE: Row = ['image', { containerDisk: 'guest:1' }, { containerDisk: 'guest:2' }];
const OPTIONAL: Row[] = [
  ['availabilityZone', 'east', 'west'],
  ['firmware', 'BIOS', 'UEFI'],
  ['numa', { policy: 'SingleNode' }, { pinCPUs: true }],
  ['uuid', '00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002'],
  ['hostname', 'db', 'web'],
  ['userDataSecretRef', { name: 'setup' }, { key: 'other' }],
  ['metadata', { role: 'db' }, { role: 'web' }],
];

test.each([IMAGE, ...OPTIONAL])('%s cannot be changed', async (field, value, otherValue) => {
  expectRejection(await edit({ [field]: value }, { [field]: otherValue }), `spec.${field}`, 'is immutable');
});

test('the NUMA policy can change between Auto and None, but not from None to SingleNode', async () => {
  const none = { numa: { policy: 'None' } };
  expect(await edit({}, none)).toMatchObject({ status: 200, body: { spec: none } });
  expect(await edit(none, { numa: null })).toMatchObject({ status: 200, body: { spec: { numa: { policy: 'Auto' } } } });
  expectRejection(await edit(none, { numa: { policy: 'SingleNode' } }), 'spec.numa', 'is immutable');
});

test('sshKeys can change', async () => {
  expect(await edit({ sshKeys: ['ssh-ed25519 A'] }, { sshKeys: ['ssh-ed25519 B'] })).toMatchObject({ status: 200 });
});

test.each(OPTIONAL)('%s cannot be added or removed', async (field, value) => {
  expectRejection(await edit({}, { [field]: value }), `spec.${field}`, 'is immutable');
  expectRejection(await edit({ [field]: value }, { [field]: null }), `spec.${field}`, 'is immutable');
});

const ATTACHED = { mode: 'Attached', attachment: 'lan' };

test.each([
  ['addressing', {}, { addressing: 'Static' }],
  ['attachment', ATTACHED, { attachment: 'other' }],
  ['mac', {}, { mac: '02:00:00:00:00:01' }],
  ['ports', { ports: [{ port: 22 }] }, { ports: [{ port: 22, protocol: 'UDP' }] }],
  ['podAnnotations', { podAnnotations: { a: 'b' } }, { podAnnotations: null }],
])('network.%s cannot be changed', async (field, network, patch) => {
  expectRejection(await edit({ network }, { network: patch }), `spec.network.${field}`, 'is immutable');
});

test('extra cards can come and go, and get other allowedMACs, but no other address once the VM is placed', async () => {
  const [backup, storage] = [
    { attachment: 'backup' },
    { attachment: 'storage', address: '198.51.100.0/31', gateway: '198.51.100.1' },
  ];
  const before = { network: { ...ATTACHED, extra: [backup, storage] } };
  const allowedMACs = ['00:00:5e:00:01:07'];
  const network = {
    allowedMACs,
    extra: [
      { ...storage, allowedMACs },
      { attachment: 'wan', address: '10.0.0.255/8' },
    ],
  };
  expect(await edit(before, { network })).toMatchObject({ status: 200 });
  const moved = { network: { extra: [{ ...storage, address: '198.51.100.9/24' }] } };
  expect(await edit(before, { network }, PLACED_BY_0_9)).toMatchObject({ status: 200 });
  for (const patch of [moved, { network: { address: '203.0.113.9/24' } }]) {
    expect(await edit(before, patch)).toMatchObject({ status: 200 });
    expectRejection(await edit(before, patch, PLACED_BY_0_9), 'spec.network', 'immutable once the VM is placed');
  }
});

test.each([
  ['empty lists', { mode: 'Nat', allowedMACs: [], nameservers: [], extra: [{ attachment: 'lan', nameservers: [] }] }],
  ['a /32 with a gateway', { ...ATTACHED, address: '203.0.113.9/32', gateway: '198.51.100.1' }],
])('a network can have %s', async (_, network) => {
  expect(await edit({ network }, { powerState: 'Stopped' })).toMatchObject({ status: 200 });
});

test('the disk bus and the network card have no default, and can be set and removed', async () => {
  const { body } = await edit({}, { powerState: 'Stopped' });
  for (const field of ['spec.diskBus', 'spec.network.model']) expect(body).not.toHaveProperty(field);
  const emulated = { diskBus: 'SATA', network: { model: 'E1000' } };
  expect(await edit({}, emulated)).toMatchObject({ status: 200, body: { spec: emulated } });
  expect(await edit(emulated, { diskBus: null, network: { model: null } })).toMatchObject({ status: 200 });
});

test.each([
  ['Bridge', 'Nat'],
  ['Nat', 'Bridge'],
])('network.mode can change from %s to %s, but not with a static address', async (from, to) => {
  const patch = { network: { mode: to } };
  expect(await edit({ network: { mode: from } }, patch)).toMatchObject({ status: 200, body: { spec: patch } });
  expectRejection(await edit({ network: { mode: from, addressing: 'Static' } }, patch), 'spec.network.mode', 'DHCP');
});

test.each([
  [{ mode: 'User' }, { mode: 'Nat' }],
  [{ mode: 'User' }, null],
  [{ mode: 'Nat' }, { mode: 'User' }],
  [{ mode: 'Bridge' }, ATTACHED],
])('the network %j cannot become %j', async (network, patch) => {
  expectRejection(await edit({ network }, { network: patch }), 'spec.network.mode', 'only between Bridge and Nat');
});

test.each(['readinessProbe', 'livenessProbe'])('a VM in Attached mode cannot get a %s', async (field) => {
  const response = await edit({ network: ATTACHED }, { [field]: { tcpSocket: { port: 22 } } });
  expectRejection(response, `spec.${field}`, 'cannot reach');
});

const CLAIM = { storage: 'PersistentVolumeClaim', sizeGiB: 1 };
const PLACEMENT = {
  cluster: 'local',
  clusterUid: 'c',
  node: 'n',
  cpuMillis: 1,
  memoryMiB: 1,
  instanceId: 'i',
  state: 'Bound',
  placedAt: '2026-01-01T00:00:00Z',
};
const PLACED_BY_0_9 = { placement: PLACEMENT };
const withMode = (networkMode: string) => ({ ...PLACEMENT, machine: { vcpus: 1, memoryMiB: 128, networkMode } });
const PLACED = { placement: withMode('Nat'), rootStorage: 'PersistentVolumeClaim' };

test.each([
  [
    'drop the defaults of 0.9',
    PLACED_BY_0_9,
    { root: { storage: 'NodeLocal' }, network: { mode: 'Bridge', addressing: 'Static' } },
    { root: null, network: { mode: null } },
  ],
  [
    'drop the mode that it has',
    { placement: withMode('User') },
    { network: { mode: 'User' } },
    { network: { mode: null } },
  ],
  ['write the defaults of 0.9 out', PLACED_BY_0_9, {}, { root: { storage: 'NodeLocal' }, network: { mode: 'Bridge' } }],
  ['write the values in effect out', PLACED, {}, { root: { storage: CLAIM.storage }, network: { mode: 'Nat' } }],
  [
    'drop what a restore has written out',
    PLACED,
    { root: { storage: CLAIM.storage }, network: { mode: 'Nat', addressing: 'Static' } },
    { root: null, network: { mode: null } },
  ],
  ['choose the storage before a placement', undefined, {}, { root: { storage: 'NodeLocal' } }],
  [
    'choose a class while the claim has no volume',
    { ...PLACED, placement: { ...PLACEMENT, state: 'Reserved' } },
    {},
    { root: { storageClassName: 'fast' } },
  ],
])('a manifest may %s', async (_, status, spec, patch) => {
  expect(await edit(spec, patch, status)).toMatchObject({ status: 200 });
});

test.each([
  ['drop the claim of a VM of 0.9', PLACED_BY_0_9, CLAIM, null],
  ['make a claim node-local', PLACED, {}, 'NodeLocal'],
])('a manifest may not %s', async (_, status, root, storage) => {
  expectRejection(await edit({ root }, { root: { storage } }, status), 'spec.root.storage', 'is immutable');
});

test.each([
  ['storage', {}, CLAIM],
  ['storageClassName', CLAIM, { storageClassName: 'fast' }],
  ['disk', { disk: 'a' }, { disk: null }],
  ['claimName', {}, { claimName: 'a' }],
])('root.%s cannot be changed', async (field, root, patch) => {
  expectRejection(await edit({ root }, { root: patch }, PLACED_BY_0_9), `spec.root.${field}`, 'is immutable');
});

test.each([{ sizeGiB: 1 }, { sizeGiB: null }, null])('a disk of 2 GiB cannot become %j', async (root) => {
  expectRejection(await edit({ root: { sizeGiB: 2 } }, { root }), 'spec.root.sizeGiB', 'cannot shrink');
});

test('a size that the disk has not reached can be taken back', async () => {
  const { metadata } = (await edit({ root: { sizeGiB: 20 } }, { root: { sizeGiB: 2000 } })).body as Manifest;
  const path = `${COLLECTION}/${metadata.name}`;
  await server.api('PATCH', `${path}/status`, { status: { rootSizeGiB: 20 } });
  expectRejection(await server.api('PATCH', path, { spec: { root: { sizeGiB: 19 } } }), 'spec.root.sizeGiB', 'shrink');
  expect(await server.api('PATCH', path, { spec: { root: { sizeGiB: 20 } } })).toMatchObject({ status: 200 });
});

const RESTORED = {
  image: { backup: 'monday' },
  uuid: '00000000-0000-4000-8000-000000000001',
  network: { mac: '02:00:00:00:00:01' },
  root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'fast' },
};

test.each([
  ['image', { image: { backup: null, containerDisk: 'guest:1' } }],
  ['image', { image: { backup: 'golden' } }],
  ['uuid', { uuid: null }],
  ['network.mac', { network: { mac: null } }],
  ['root.disk', { root: { disk: 'old' } }],
  ['root.storageClassName', { root: { storageClassName: 'slow' } }],
])('the old manifest can change %s of a restored VM, but only once that has its data', async (field, patch) => {
  expect(await edit(RESTORED, patch, { bootCount: 1 })).toMatchObject({ status: 200 });
  expectRejection(await edit(RESTORED, patch, { ...PLACED, bootCount: 0 }), `spec.${field}`, 'is immutable');
  const imported = { ...RESTORED, image: { containerDisk: 'guest:0' } };
  expectRejection(await edit(imported, patch, { ...PLACED, bootCount: 1 }), `spec.${field}`, 'is immutable');
});

test('a restored VM takes an image beside its backup at any time, but no other identity', async () => {
  expect(await edit(RESTORED, { image: { containerDisk: 'guest:1' } })).toMatchObject({ status: 200 });
  const refused = {
    uuid: { uuid: '00000000-0000-4000-8000-000000000002' },
    'network.mac': { network: { mac: '02:00:00:00:00:02' } },
  };
  for (const [field, patch] of Object.entries(refused))
    expectRejection(await edit(RESTORED, patch, { bootCount: 1 }), `spec.${field}`, 'is immutable');
  expectRejection(await edit({}, { image: { backup: 'monday' } }), 'spec.image', 'is immutable');
});

const REBUILDS = { root: { onImageChange: 'Rebuild' } };
const REFUSES = { root: { onImageChange: null } };
const [FIRST, SECOND] = [1, 2].map((n) => ({
  image: { containerDisk: `guest:${n}` },
  userDataSecretRef: { name: `setup-${n}`, key: 'userdata' },
})) as [object, object];
const ON_FIRST = { ...PLACED, root: { current: FIRST, firstId: 'a' } };

test('the image and the user data can change with Rebuild, once the status says what the disk has', async () => {
  expectRejection(await edit(FIRST, SECOND, ON_FIRST), 'spec.image', 'unless root.onImageChange is Rebuild');
  expect(await edit(FIRST, { ...SECOND, ...REBUILDS }, ON_FIRST)).toMatchObject({ status: 200 });
  expect(await edit(FIRST, REBUILDS, PLACED_BY_0_9)).toMatchObject({ status: 200 });
  expectRejection(await edit(FIRST, { ...SECOND, ...REBUILDS }, PLACED_BY_0_9), 'spec.image', 'upgraded controller');
  expectRejection(await edit(REBUILDS, { image: { backup: 'monday' } }), 'spec.image', 'is immutable');
});

test('a VM leaves Rebuild only with the spec that its disk has', async () => {
  const pending = { ...SECOND, ...REBUILDS };
  expectRejection(await edit(pending, REFUSES, ON_FIRST), 'spec.root.onImageChange', 'restart the VM first');
  const importing = { ...PLACED, root: { current: { ...SECOND, isImporting: true }, firstId: 'a' } };
  for (const source of [FIRST, SECOND])
    expectRejection(await edit(pending, { ...source, ...REFUSES }, importing), 'spec.root.onImageChange', 'vm abort');
  expect(await edit(pending, { ...FIRST, ...REFUSES }, ON_FIRST)).toMatchObject({ status: 200 });
  expect(await edit({ ...FIRST, ...REBUILDS }, REFUSES, ON_FIRST)).toMatchObject({ status: 200 });
});

test.each([
  { root: { disk: 'kept' } },
  { root: { claimName: 'own' } },
  { image: { empty: true }, root: { sizeGiB: 1 } },
])('Rebuild is refused with %j', async (spec) => {
  expectRejection(await edit(spec, REBUILDS), 'spec.root.onImageChange', 'Rebuild');
});

test('the other fields can be changed, with or without the optional immutable ones', async () => {
  const patch = {
    resources: { vcpus: 2, memoryMiB: 64 },
    root: { sizeGiB: 2 },
    dataDisks: [{ name: 'logs', claimName: 'logs' }],
    readinessProbe: { tcpSocket: { port: 22 } },
    placement: { nodeName: 'node-2' },
    podLabels: { tier: 'gold' },
    powerState: 'Stopped',
    restart: { id: '1' },
    onGuestShutdown: 'Restart',
    onCrash: 'Stop',
    recoveryPolicy: 'Manual',
    deletionPolicy: 'Retain',
    terminationGracePeriodSeconds: 0,
  };
  for (const spec of [{}, Object.fromEntries(OPTIONAL)])
    expect(await edit(spec, patch)).toMatchObject({ status: 200, body: { spec: patch } });
});

test('a data disk keeps its kind, and cannot be set below the size that it has reached', async () => {
  const withDisk = (disk: object) => ({
    dataDisks: [
      { name: 'a', ...disk },
      { name: 'b', sizeGiB: 1 },
    ],
  });
  const [file, claim] = [withDisk({ sizeGiB: 9 }), withDisk({ claimName: 'a' })];
  expectRejection(await edit(file, claim), 'spec.dataDisks[0]', 'cannot change between');
  expectRejection(await edit(claim, file), 'spec.dataDisks[0]', 'cannot change between');
  const reached = (sizeGiB: number) => ({ dataDiskFiles: [{ name: 'a', sizeGiB }] });
  expectRejection(await edit(file, withDisk({ sizeGiB: 4 }), reached(5)), 'spec.dataDisks', 'cannot shrink');
  expect(await edit(file, withDisk({ sizeGiB: 5 }), reached(5))).toMatchObject({ status: 200 });
  expect(await edit(file, { powerState: 'Stopped' }, reached(20))).toMatchObject({ status: 200 });
});

test('omitting a defaulted field is not a change', async () => {
  expect(await edit({}, { root: null, network: null, numa: null })).toMatchObject({ status: 200 });
});

test('a minimal ComputeNode gets the same defaults as from zod, and waits for the controller', async () => {
  const vm = makeComputeNode();
  const { body } = await server.api('POST', COLLECTION, vm);
  expect((body as Manifest).spec).toEqual(computeNodeDefinition.spec.parse(vm.spec));
  expect((await server.kubectl(['get', 'computenode', vm.metadata.name])).stdout).toMatch(
    /Pending +WaitingForController/,
  );
});

test('the name has at most 50 characters', async () => {
  const create = (length: number) =>
    server.tryCreate(change(makeComputeNode(), { 'metadata.name': 'a'.repeat(length) }));
  expect(await create(50)).toMatchObject({ status: 201 });
  expectRejection(await create(51), 'metadata.name', '50');
});

test('restart.notAfter must be a time', async () => {
  const vm = change(makeComputeNode(), { 'spec.restart': { id: '1', notAfter: 'tomorrow' } });
  expectRejection(await server.tryCreate(vm), 'spec.restart.notAfter', 'date-time');
});

test('a port cannot be listed twice', async () => {
  const vm = change(makeComputeNode(), { 'spec.network.ports': [{ port: 22 }, { port: 22, protocol: 'TCP' }] });
  expectRejection(await server.tryCreate(vm), 'spec.network.ports[1]', 'Duplicate');
});
