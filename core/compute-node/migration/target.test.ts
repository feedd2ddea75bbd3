import { expect, test } from 'vitest';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { type Changes, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { parseMigrationCommandInput } from '../commands.ts';
import { placeTarget } from './target.ts';

const KVM = { accelerator: 'kvm', cpuFingerprint: 'a' };
const NO_PODS = { cpuMillis: 0, memoryMiB: 0, pods: 0 };

const node = (name: string, fields: object = {}) => ({
  name,
  labels: {},
  taints: [],
  isSchedulable: true,
  allocatable: { cpuMillis: 4000, memoryMiB: 700, pods: 10 },
  otherPods: NO_PODS,
  numaNodes: [{ id: 0, cpus: [0, 1], memoryMiB: 1024 }],
  ...KVM,
  ...fields,
});

/** Another VM that is moving between two nodes. */
function moving(from: string, to: string, memoryMiB = 0) {
  const { vm } = scenario({ placement: { node: from, memoryMiB } });
  vm.status.migration = migrationRecord({ phase: 'Copying', peer: { ...vm.status.placement, node: to } });
  return vm;
}

type Situation = { others?: object[]; failures?: number; cause?: 'Command' | 'Cordon' | 'Start'; more?: object[] };

function choose(
  strategy: string,
  target: object,
  { others = [], failures, cause = 'Command', more = [], ...changes }: Changes & Situation = {},
) {
  const machine = {
    vcpus: 1,
    memoryMiB: 128,
    networkMode: 'Nat',
    cpuModel: (changes.spec as { cpuModel?: string })?.cpuModel,
    dataDisks: (changes.spec as { dataDisks?: object[] })?.dataDisks,
  };
  const spec = { network: { mode: 'Nat' }, ...changes.spec };
  const { vm, instance } = scenario({
    ...changes,
    spec,
    runtime: { ...KVM, ...changes.runtime },
    placement: { machine },
  });
  const cluster = {
    name: 'local',
    uid: 'c',
    labels: {},
    isReachable: true,
    weight: 50,
    nodes: [node('n'), node('n2', target), ...more],
    storage: {
      isKnownIn: () => true,
      hasDefaultClass: () => false,
      findVolumeClaim: (_: string, name: string) => ({ name }),
      findDisks: () => [],
      podsUsing: () => [],
    },
  };
  const policy = { cpuOvercommit: 4, numaThresholdPercent: 100, tieBreak: 'pack' };
  const migration = migrationRecord({ strategy: strategy as never, sourceNode: 'n', failures, cause });
  const result = placeTarget(
    vm,
    instance,
    migration,
    (attempt) => ({ vm: attempt.vm, migration: attempt.constraints, others, policy, clusters: [cluster] }) as never,
  );
  if ('reason' in result) return `${result.reason}: ${result.message}`;
  return `${result.attempt.mode} to ${result.allocation.node} with ${result.allocation.isDiskOnly ? 'only its disk' : `${result.allocation.machine?.memoryMiB} MiB`}`;
}

const OTHER_CPU = { cpuFingerprint: 'b' };
const NAMED_ON_INTEL = { spec: { cpuModel: 'Westmere' }, runtime: { cpuVendor: 'GenuineIntel' } };
const SKYLAKE = { cpuSupport: { present: 'avx2', absent: 'avx512vnni', models: { Cascadelake: '1' } } };
const CASCADE_LAKE = { cpuSupport: { present: 'avx2 avx512vnni', absent: '', models: { Cascadelake: '0' } } };
const SHARED_DISK = { spec: { dataDisks: [{ name: 'data', claimName: 'data', isShared: true }] } };
const FULL = { otherPods: { ...NO_PODS, memoryMiB: 350 } };
const SMALL = { allocatable: { cpuMillis: 4000, memoryMiB: 350, pods: 10 } };
const DRAINED_OFF = { agent: { state: 'stopped' }, cause: 'Cordon' } as const;
const resized = (memoryMiB: number) => ({ spec: { resources: { vcpus: 1, memoryMiB } } });

test.for<[string, Parameters<typeof choose>, string | RegExp]>([
  ['an equal node', ['Live', {}], 'Live to n2'],
  ['another CPU', ['Live', OTHER_CPU], /1 had the VM already, 1 had another CPU/],
  ['another CPU, with a named model', ['Live', OTHER_CPU, { spec: { cpuModel: 'EPYC' } }], 'Live to n2'],
  ['another vendor, with a named model', ['Live', { cpuVendor: 'AuthenticAMD' }, NAMED_ON_INTEL], /another CPU/],
  [
    'the same vendor, with a named model',
    ['Live', { ...OTHER_CPU, cpuVendor: 'GenuineIntel' }, NAMED_ON_INTEL],
    'Live to n2',
  ],
  ['a node that reports no vendor', ['Live', OTHER_CPU, NAMED_ON_INTEL], 'Live to n2'],
  ['another CPU, if a reboot is allowed', ['LiveOrRestart', OTHER_CPU], 'Restart to n2'],
  ['another CPU, when stopped', ['Live', OTHER_CPU, { agent: { state: 'stopped' } }], 'Stopped to n2'],
  ['another CPU, with the model host', ['Live', OTHER_CPU, { spec: { cpuModel: 'host' } }], /another CPU/],
  ['the same fingerprint and features', ['Live', SKYLAKE, { runtime: SKYLAKE }], 'Live to n2'],
  ['the same fingerprint with other features', ['Live', SKYLAKE, { runtime: CASCADE_LAKE }], /another CPU/],
  ['a node that reports no features', ['LiveOrRestart', {}, { runtime: SKYLAKE }], 'Live to n2'],
  ['a node, from one that reports no features', ['LiveOrRestart', SKYLAKE], 'Live to n2'],
  ['a node without the model', ['LiveOrRestart', SKYLAKE, { spec: { cpuModel: 'Cascadelake' } }], 'lacks avx512vnni'],
  ['another accelerator', ['Live', { accelerator: 'tcg' }, { spec: { cpuModel: 'EPYC' } }], /another CPU/],
  ['a node, with a shared data disk', ['LiveOrRestart', {}, SHARED_DISK], 'Live to n2'],
  ['a node that another target fills', ['Live', {}, { others: [moving('x', 'n2', 400)] }], /insufficient memory/],
  ['a node with room, when stopped', ['Live', {}, DRAINED_OFF], 'Stopped to n2 with only its disk'],
  ['a full node or a free one', ['Live', FULL, { ...DRAINED_OFF, more: [node('n3')] }], 'Stopped to n3'],
  ['a node with room, for a start', ['Restart', {}, { ...DRAINED_OFF, cause: 'Start' }], 'n2 with only its disk'],
  [
    'a full node, for a start',
    ['Restart', FULL, { ...DRAINED_OFF, cause: 'Start' }],
    /insufficient memory.*\(38\d MiB/,
  ],
  ['a full node, when stopped', ['Live', FULL, DRAINED_OFF], 'Stopped to n2 with only its disk'],
  ['a full node or a small one', ['Live', SMALL, { ...DRAINED_OFF, more: [node('n3', FULL)] }], 'Stopped to n3'],
  ['a full node, by command', ['Live', FULL, { ...DRAINED_OFF, cause: 'Command' }], /insufficient memory/],
  ['a full node, when running', ['LiveOrRestart', FULL, { cause: 'Cordon' }], /insufficient memory/],
  ['a busy node', ['LiveOrRestart', {}, { others: [moving('x', 'n2'), moving('n2', 'y')] }], 'TooManyMigrations'],
  ['a node, with a pending resize', ['Live', {}, resized(256)], 'Live to n2 with 128 MiB'],
  ['a node, with a pending resize and a reboot', ['Restart', {}, resized(256)], 'Restart to n2 with 256 MiB'],
  ['a node, with a resize that fits nowhere', ['Restart', {}, resized(9000)], 'Restart to n2 with 128 MiB'],
  [
    'a node, with a resize after a failure',
    ['Restart', {}, { ...resized(256), failures: 1 }],
    'Restart to n2 with 128 MiB',
  ],
])('a migration to %s', ([, input, expected]) => {
  expect(choose(...input)).toMatch(expected);
});

test.for<['migrate' | 'abortMigration', unknown, string]>([
  ['migrate', 'n2', 'must be an object'],
  ['migrate', { force: true }, 'Unknown field "force"'],
  ['migrate', { node: 'N 2' }, 'node must be'],
  ['migrate', { restart: 'false' }, 'restart must be true or false'],
  ['abortMigration', { force: 'no' }, 'force must be true or false'],
])('%s refuses %j', ([name, input, message]) => {
  expect(parseMigrationCommandInput(name, input)).toContain(message);
});
