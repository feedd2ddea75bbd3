/** Invalid ComputeNodes and ComputeClusters. */
import type { InvalidCase } from './invalid.ts';
import { type MakeManifest, makeComputeCluster, makeComputeNode } from './objects.ts';

/** `subfield` is the part of the reported path below `field`. */
type Row = [name: string, field: string, value: unknown, wantMessage?: string, subfield?: string];

const sha256 = 'a'.repeat(64);
const url = 'https://images.example/guest.qcow2';
const PEM = '-----BEGIN CERTIFICATE-----';
const NAME = 'The name must contain only';
const LABEL_KEY = 'The key of a label';
const LABEL_VALUE = 'The value of a label';
const claim = { storage: 'PersistentVolumeClaim' };
const attached = { mode: 'Attached', attachment: 'lan' };
const expression = (fields: object) => [{ key: 'tier', operator: 'In', values: ['gold'], ...fields }];
const EXPRESSIONS = 'placement.clusterSelector.matchExpressions';

const MACHINE: Row[] = [
  ['no image', 'image', undefined, 'An image is required'],
  ['no image source', 'image', {}, 'Exactly one of'],
  ['two image sources', 'image', { containerDisk: 'guest', url, sha256 }, 'Exactly one of'],
  ['an empty disk with an image', 'image', { empty: true, containerDisk: 'guest' }, 'Exactly one of'],
  ['a disk that is not empty and has no image', 'image', { empty: false }, 'Exactly one of'],
  ['a CD without a source', 'cdrom', { bootFirst: true }, 'Exactly one of'],
  ['a CD with two sources', 'cdrom', { containerDisk: 'rescue', url, sha256 }, 'Exactly one of'],
  ['a CD without a checksum', 'cdrom', { url }, 'must have a sha256', '.sha256'],
  ['an invalid backup', 'image', { backup: 'Monday' }, NAME, '.backup'],
  ['a URL without a checksum', 'image', { url }, 'must have a sha256', '.sha256'],
  ['a file URL', 'image', { url: 'file:///disk', sha256 }, 'must start with http', '.url'],
  ['a SOCKS proxy', 'image', { url, sha256, proxy: 'socks5://proxy:1080' }, 'The proxy must be', '.proxy'],
  ['a proxy with a path', 'image', { url, sha256, proxy: 'http://proxy/proxy.pac' }, 'The proxy must be', '.proxy'],
  ['a proxy for a containerDisk', 'image.proxy', 'http://proxy:3128', 'applies only to url'],
  ['a CA bundle in base64', 'image', { url, sha256, caBundle: btoa(PEM) }, 'PEM certificates', '.caBundle'],
  ['a key in the CA bundle', 'image', { url, sha256, caBundle: `${PEM}PRIVATE KEY-----` }, 'no private', '.caBundle'],
  ['a CA bundle for a containerDisk', 'image.caBundle', PEM, 'applies only to url'],
  ['a short checksum', 'image.sha256', 'abc', '64 lower case'],
  ['a space in the image', 'image.containerDisk', 'guest 1', 'spaces'],
  ['an invalid pull Secret', 'image.pullSecretName', 'Login', NAME],
  ['no vCPU', 'resources.vcpus', 0],
  ['too many vCPUs', 'resources.vcpus', 256],
  ['too little memory', 'resources.memoryMiB', 63],
  ['memory as a quantity', 'resources.memoryMiB', '1Gi'],
  ['an empty disk', 'root.sizeGiB', 0],
  ['two existing disks', 'root', { disk: 'a', claimName: 'b' }, 'Only one of', '.claimName'],
  ['a long serial number', 'dataDisks', [{ name: 'a'.repeat(21), claimName: 'a' }], undefined, '[0].name'],
  ['a data disk without storage', 'dataDisks', [{ name: 'a' }], 'either a sizeGiB or a claimName', '[0]'],
  ['a data disk in two places', 'dataDisks', [{ name: 'a', sizeGiB: 1, claimName: 'a' }], 'either a sizeGiB', '[0]'],
  ['a claim that is attached twice', 'dataDisks', ['a', 'b'].map((name) => ({ name, claimName: 'c' })), 'only once'],
  [
    'a StorageClass for a local disk',
    'root',
    { storage: 'NodeLocal', storageClassName: 'fast' },
    'requires storage',
    '.storageClassName',
  ],
  ['an invalid StorageClass', 'root', { ...claim, sizeGiB: 1, storageClassName: 'A' }, NAME, '.storageClassName'],
  ['a multicast MAC address', 'network.mac', '01:00:5e:00:00:01', 'unicast'],
  ['a port out of range', 'network.ports', [{ port: 65_536 }], '', '[0].port'],
  ['an unknown network card', 'network.model', 'rtl8139'],
  ['an unknown disk bus', 'diskBus', 'SCSI'],
  ['an unknown network mode', 'network.mode', 'Host'],
  ['Attached without a network', 'network', { mode: 'Attached' }, 'requires an attachment', '.attachment'],
  ['an attachment in Bridge mode', 'network.attachment', 'lan', 'no other mode'],
  ['an attachment of another namespace', 'network', { ...attached, attachment: 'other/lan' }, NAME, '.attachment'],
  ['a static address in Attached mode', 'network', { ...attached, addressing: 'Static' }, 'DHCP', '.addressing'],
  ['ports in Attached mode', 'network', { ...attached, ports: [{ port: 22 }] }, 'does not apply', '.ports'],
  ['annotations in Attached mode', 'network', { ...attached, podAnnotations: {} }, 'does not apply', '.podAnnotations'],
  ['pinning without a NUMA policy', 'numa.pinCPUs', true, 'requires policy SingleNode'],
];

const lan = { ...attached, address: '203.0.113.9/24' };
const storage = { attachment: 'storage', address: '198.51.100.9/24' };
const routed = { ...storage, gateway: '198.51.100.1' };
const mac = '02:00:00:00:00:01';
const cards = (name: string, network: object, message: string, subfield: string): Row => [
  name,
  'network',
  network,
  message,
  subfield,
];

const CARDS: Row[] = [
  ...['203.0.113.9', '203.0.113.9/33', '203.0.113.256/24', '2001:db8::9/64'].map((address) =>
    cards(`the address ${address}`, { ...lan, address }, 'IPv4 address with a prefix length', '.address'),
  ),
  ...['203.0.113.0/24', '203.0.113.127/25', '10.255.255.255/8', '224.0.0.5/24', '127.0.0.2/8'].map((address) =>
    cards(`the address ${address}`, { ...lan, address }, 'that of a host', '.address'),
  ),
  ...['203.0.112.1', '203.0.113.9', '203.0.113.255'].map((gateway) =>
    cards(`the gateway ${gateway}`, { ...lan, gateway }, 'another host in its subnet', '.gateway'),
  ),
  cards('a gateway without an address', { ...attached, gateway: '203.0.113.1' }, 'requires an address', '.gateway'),
  cards(
    'name servers without an address',
    { ...attached, nameservers: ['203.0.113.1'] },
    'requires an address',
    '.nameservers',
  ),
  cards('a host name as name server', { ...lan, nameservers: ['dns'] }, 'IPv4 address', '.nameservers[0]'),
  cards('an address in Nat mode', { mode: 'Nat', address: lan.address }, 'requires mode Attached', '.address'),
  cards('allowed MAC addresses without a mode', { allowedMACs: [mac] }, 'requires mode Attached', '.allowedMACs'),
  cards('an allowed multicast address', { ...lan, allowedMACs: ['01:00:5e:00:00:01'] }, 'unicast', '.allowedMACs[0]'),
  cards(
    "an extra card with its network's address",
    { extra: [{ ...storage, address: '198.51.100.0/24' }] },
    'that of a host',
    '.extra[0].address',
  ),
  cards('four extra cards', { extra: ['a', 'b', 'c', 'd'].map((attachment) => ({ attachment })) }, '', '.extra'),
  cards('two cards on one network', { ...lan, extra: [{ attachment: 'lan' }] }, 'same attachment', '.extra'),
  cards('two cards with one MAC address', { mac, extra: [{ ...storage, mac }] }, 'same mac', '.extra'),
  cards('two gateways', { ...lan, gateway: '203.0.113.1', extra: [routed] }, 'Only one card', '.extra'),
  cards('a gateway beside Nat', { mode: 'Nat', extra: [routed] }, 'clients of Services', '.extra'),
  cards('DHCP beside User mode', { mode: 'User', extra: [{ attachment: 'lan' }] }, 'needs an address', '.extra'),
];

const GUEST: Row[] = [
  ['an invalid UUID', 'uuid', '1234', 'lower case UUID'],
  ['a dot in the host name', 'hostname', 'db.example'],
  ['two lines in an SSH key', 'sshKeys', ['ssh-ed25519 A\nssh-ed25519 B'], 'one line', '[0]'],
  ['an invalid user data Secret', 'userDataSecretRef.name', 'other/secret', NAME],
  ['an invalid user data key', 'userDataSecretRef', { name: 'a', key: 'a/b' }, 'The key must', '.key'],
  ['an unknown system', 'guestOS', 'windows'],
  ['a time zone without Windows', 'timeZone', 'Europe/Berlin', 'requires guestOS Windows'],
  ['an unknown time zone', 'timeZone', 'Europe/Berlim', 'IANA time zone'],
  ['a password without Windows', 'passwordSecretRef', { name: 'admin' }, 'requires guestOS Windows'],
  ['a reserved metadata key', 'metadata', { dsmode: 'local' }, 'dsmode'],
  ['a long metadata key', 'metadata', { ['k'.repeat(256)]: '' }, 'at most 255'],
  ['an unknown power state', 'powerState', 'Off'],
  ['a restart without an ID', 'restart', { mode: 'Hard' }, '', '.id'],
  ['a long grace period', 'terminationGracePeriodSeconds', 3601],
];

const PLACEMENT: Row[] = [
  ['an invalid zone', 'availabilityZone', 'Zone A', NAME],
  ['an invalid node name', 'placement.nodeName', 'Node', NAME],
  ['an invalid group', 'placement.antiAffinityGroup', 'a b'],
  ['an invalid toleration key', 'placement.tolerations', [{ key: 'a b' }], LABEL_KEY, '[0].key'],
  ['an invalid toleration value', 'placement.tolerations', [{ key: 'a', value: '-' }], LABEL_VALUE, '[0].value'],
  ['an invalid expression key', EXPRESSIONS, expression({ key: 'a b' }), LABEL_KEY, '[0].key'],
  ['an invalid expression value', EXPRESSIONS, expression({ values: ['-'] }), LABEL_VALUE, '[0].values[0]'],
  ['In without values', EXPRESSIONS, expression({ values: [] }), '', '[0].values'],
  ['Exists with values', EXPRESSIONS, expression({ operator: 'Exists' }), '', '[0].values'],
  ...['podLabels', 'placement.nodeSelector', 'placement.clusterSelector.matchLabels'].flatMap((field): Row[] => [
    [`an invalid key in ${field}`, field, { 'a b': 'c' }, LABEL_KEY],
    [`an invalid value in ${field}`, `${field}.tier`, 'a b', LABEL_VALUE],
  ]),
];

const secret = { namespace: 'holdfast-system', name: 'east' };
const CLUSTER: Row[] = [
  ['no zone', 'availabilityZone', undefined],
  ['an invalid zone', 'availabilityZone', 'Zone A', NAME],
  ['an invalid Secret namespace', 'kubeconfigSecretRef', { ...secret, namespace: 'a.b' }, '', '.namespace'],
  ['an invalid Secret name', 'kubeconfigSecretRef', { ...secret, name: 'East' }, NAME, '.name'],
  ['an invalid Secret key', 'kubeconfigSecretRef', { ...secret, key: 'a/b' }, 'The key must', '.key'],
  ['an invalid taint key', 'taints', [{ key: 'a b' }], LABEL_KEY, '[0].key'],
  ['an invalid taint value', 'taints', [{ key: 'a', value: '-' }], LABEL_VALUE, '[0].value'],
  ['a weight out of range', 'weight', 101],
];

const toCases = (object: MakeManifest, rows: Row[]): InvalidCase[] =>
  rows.map(([name, field, value, wantMessage, subfield = '']) => ({
    name: `${object().kind} with ${name}`,
    object,
    set: { [`spec.${field}`]: value },
    wantPath: `spec.${field}${subfield}`,
    wantMessage,
  }));

export const INVALID_COMPUTE: InvalidCase[] = [
  ...toCases(makeComputeNode, [...MACHINE, ...CARDS, ...GUEST, ...PLACEMENT]),
  {
    name: 'ComputeNode with an empty disk without a size',
    object: makeComputeNode,
    set: { 'spec.image': { empty: true } },
    wantPath: 'spec.root.sizeGiB',
    wantMessage: 'An empty disk must have',
  },
  ...toCases(makeComputeCluster, CLUSTER),
];
