import { expect, test } from 'vitest';
import { checkVmDrains, describeOutcome } from '../../apps/client/doctor/vm-drains.ts';
import { PROTOCOL } from '../../core/compute-node/agent-protocol.ts';
import type { DrainRequest } from '../../core/compute-node/migration/drain-forecast.ts';
import * as names from '../../core/compute-node/names.ts';
import { FIELD_MANAGER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { anObject, doctorContext, linesOf } from '../../test/support/fixtures/doctor.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { drainForecaster } from './drain-forecast.ts';

const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const STAYS = { migration: { onCordon: 'Stay' } };
const STOPPED = { powerState: 'Stopped' };

function node(name: string, memory = '8Gi', disks: object[] = []): KubernetesObject[] {
  const numaNodes = [{ id: 0, cpus: [0, 1], memoryMiB: 8192 }];
  const report = { accelerator: 'tcg', protocol: PROTOCOL, isShortOfSpace: false, numaNodes, disks };
  const spec = {
    nodeName: name,
    initContainers: [{ name: names.VM_CONTAINER, image: 'qemu:1' }],
    containers: [{ name: names.AGENT_CONTAINER, image: 'agent:1' }],
  };
  const metadata = {
    labels: { [names.NODE_AGENT_LABEL]: 'true' },
    annotations: { [names.NODE_REPORT_ANNOTATION]: JSON.stringify(report) },
  };
  const containerStatuses = [{ ...spec.containers[0], ready: true, state: { running: {} } }];
  return [
    anObject('Node', name, { status: { ...READY, allocatable: { cpu: '4', memory, pods: '20' } } }),
    anObject(
      'Pod',
      `${names.SYSTEM_NAMESPACE}/agent-${name}`,
      { spec, status: { ...READY, containerStatuses } },
      metadata,
    ),
  ];
}

/** A VM on node n, and its pod. */
function vm(name: string, spec: { powerState?: string; [key: string]: unknown } = {}, machine: object = {}) {
  const placement = { instanceId: name, machine: { vcpus: 1, memoryMiB: 128, networkMode: 'Nat', ...machine } };
  const metadata = { name, namespace: 'default', uid: name };
  const { vm: result } = scenario({ spec: { network: { mode: 'Nat' }, ...spec }, placement, metadata });
  Object.assign(result.status, { podName: name });
  Object.assign(result.status.power, spec.powerState && { state: spec.powerState, specState: spec.powerState });
  const labels = { [names.NAME_LABEL]: name, [names.INSTANCE_LABEL]: name, app: 'db' };
  const fields = { spec: { nodeName: 'n', containers: [] }, status: READY };
  return [result, anObject('Pod', `default/${names.instanceName(name, name)}`, fields, { labels })] as const;
}

interface Options extends DrainRequest {
  isRestricted?: boolean;
  /** What the API server answers to a pod. */
  refusal?: string;
  mayCreate?: boolean;
}

function contextOf(objects: KubernetesObject[], { isRestricted, refusal, mayCreate = true }: Options = {}) {
  const namespaces = [anObject('Namespace', 'kube-system', {}, { uid: 'c' }), anObject('Namespace', 'default')];
  const stored = [...namespaces, ...objects].map((each) => ({
    ...each,
    metadata: { uid: each.metadata.name, ...each.metadata, resourceVersion: '1' },
  }));
  const create = async ({ kind }: { kind: string }, _: object, options: object) => {
    if (kind === 'Pod') expect(options).toEqual({ dryRun: true, fieldManager: FIELD_MANAGER });
    if (kind === 'Pod' && refusal !== undefined) throw Object.assign(apiError('forbidden'), { message: refusal });
    return { status: { allowed: mayCreate } };
  };
  const context = doctorContext(stored, { isRestricted, create });
  const policy = { cpuOvercommit: 4, numaThresholdPercent: 100, tieBreak: 'pack' } as const;
  const options = { policy, servedNamespaces: undefined, userNamespace: 'default' };
  return { ...context, forecastDrains: drainForecaster(context.client, options, 0) };
}

async function forecast(objects: KubernetesObject[], options: Options = {}) {
  const { outcomes, unchecked } = await contextOf(objects, options).forecastDrains(options);
  return [
    ...outcomes.map(({ subject, effect, message }) => `${subject.metadata.name} ${effect}: ${message}`),
    ...unchecked,
  ];
}

const TWO = [...node('n'), ...node('n2')];
const BRIDGED = vm('db', { network: { mode: 'Bridge' } }, { networkMode: 'Bridge' });
const budget = (spec: object) =>
  anObject('PodDisruptionBudget', 'default/one', { spec: { selector: { matchLabels: { app: 'db' } }, ...spec } });
const KEPT = [{ id: '00000000-0000-4000-8000-000000000001', owner: { namespace: 'default', name: 'old' } }];
const LISTED = anObject('ComputeDisk', 'default/other', { spec: {} });
const LOCAL_DISK = { dataDisks: [{ name: 'data', claimName: 'data' }] };
const ON_N = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n'] }] }];
const LOCAL_CLAIM = [
  anObject('PersistentVolumeClaim', 'default/data', {
    spec: { volumeName: 'v', resources: { requests: { storage: '9Gi' } } },
  }),
  anObject('PersistentVolume', 'v', { spec: { nodeAffinity: { required: { nodeSelectorTerms: ON_N } } } }),
];
const HOST_PATH = anObject('PersistentVolume', 'v', { spec: { hostPath: { path: '/data' } } });

function having(status: object): readonly KubernetesObject[] {
  const objects = vm('db');
  Object.assign(objects[0].status, status);
  return objects;
}

test.for<[string, KubernetesObject[], RegExp[], Options?]>([
  ['no VM', TWO, []],
  ['a VM', [...TWO, ...vm('db')], [/^db moves: migrates live to node n2/]],
  ['another node', [...TWO, ...vm('db')], [], { node: 'n2' }],
  ['a bridge', [...TWO, ...BRIDGED], [/^db reboots: .*Bridge/]],
  ['a budget with room', [...TWO, ...BRIDGED, budget({ maxUnavailable: 1 })], [/^db reboots: .*Budget one allows/]],
  ['a budget without room', [...TWO, ...BRIDGED, budget({ minAvailable: 1 })], [/^db blocks: .*Budget one needs 1/]],
  ['Stay', [...TWO, ...vm('a', STAYS), ...vm('b', { ...STAYS, ...STOPPED })], [/^a blocks/, /^b stays: .*only copy/]],
  [
    'a local data disk',
    [...TWO, ...LOCAL_CLAIM, ...vm('db', LOCAL_DISK, LOCAL_DISK)],
    [/^db blocks: .*spec.dataDisks/],
  ],
  [
    'room for one',
    [...node('n'), ...node('n2', '750Mi'), ...vm('a'), ...vm('b'), ...vm('c', STOPPED)],
    [/^a moves/, /^b blocks: .*insufficient memory/, /^c moves: moves to node n2/],
  ],
  [
    'a stopped VM before a running one',
    [...node('n'), ...node('n2', '750Mi'), ...vm('a', STOPPED), ...vm('b')],
    [/^a moves: moves to node n2/, /^b moves: migrates live/],
  ],
  [
    'a data disk in a hostPath volume without node affinity',
    [...TWO, LOCAL_CLAIM[0]!, HOST_PATH, ...vm('db', { ...LOCAL_DISK, ...STOPPED }, LOCAL_DISK)],
    [/^db blocks: .*spec.dataDisks.*only copy of .*PersistentVolumeClaim data/],
  ],
  ['a VM that starts', [...TWO, ...having({ phase: 'Starting' })], [/^db moves: migrates live/]],
  ['a VM that has failed or is paused', [...TWO, ...having({ phase: 'Failed' })], [/^db blocks: .*is Failed/]],
  ['a lost VM', [...TWO, ...having({ phase: 'Lost' })], [/^db blocks: .*is Lost/]],
  [
    'a VM that waits for Temporal',
    [...TWO, ...having({ conditions: [{ type: 'DrainBlocked', status: 'True', reason: 'WaitingForTemporal' }] })],
    [/^db blocks: .*Temporal is unavailable/],
  ],
  ['a kept disk', [LISTED, ...node('n', '8Gi', KEPT), ...node('n2')], [/1 moves: moves to node n2/]],
  ['a kept disk and no other node', [LISTED, ...node('n', '8Gi', KEPT)], [/1 blocks: .*No node can take/]],
  ['a policy', [...TWO, ...vm('db')], [/^db blocks: .*denied/], { refusal: 'denied' }],
  ['a full quota', [...TWO, ...vm('db')], [/^db moves/], { refusal: 'exceeded quota: project' }],
  ['no right to pods', [...TWO, ...vm('db')], [/^db moves/, /none was tried/], { mayCreate: false, refusal: 'no' }],
  [
    'one namespace',
    [...TWO, ...vm('a'), ...vm('b', STAYS)],
    [/^a unknown/, /^b blocks/, /may not list all .*nodes/],
    { isRestricted: true },
  ],
  ['a new VM', TWO, [/^new blocks: .*Stay/], { planned: [{ vm: computeNode('new', STAYS), isBooting: true }] }],
  [
    'a new VM without nodes',
    [],
    [/^new blocks: .*none yet.*Stay/],
    { planned: [{ vm: computeNode('new', STAYS), isBooting: true }] },
  ],
])('a drain with %s', async ([, objects, expected, options]) => {
  expect(await forecast(objects, options)).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});

test.for([
  [false, /^db blocks: .*Bridge/],
  [true, /^db moves: migrates live/],
] as const)('a planned network mode, with a restart: %s', async ([isBooting, expected]) => {
  const [edited] = vm('db', { migration: { onCordon: 'Live' } }, { networkMode: 'Bridge' });
  const planned = [{ vm: edited, isBooting }];
  expect(await forecast([...TWO, ...BRIDGED], { planned })).toEqual([expect.stringMatching(expected)]);
});

test('the doctor names a VM whose data disk in a local claim blocks a drain, and the way out', async () => {
  const context = contextOf([...TWO, ...LOCAL_CLAIM, ...vm('db', LOCAL_DISK, LOCAL_DISK)]);
  expect(linesOf(await checkVmDrains(context, Promise.resolve({ metadata: {} }) as never))).toEqual([
    expect.stringMatching(
      /^warning: computenode\/db .*would block a drain of node n Fix: .*sizeGiB instead of claimName/,
    ),
  ]);
});

test('the doctor says that its advice for a reboot overrides the budget', async () => {
  const { outcomes } = await contextOf([...TWO, ...BRIDGED, budget({ maxUnavailable: 1 })]).forecastDrains({});
  expect(linesOf(outcomes.map(describeOutcome))).toEqual([
    expect.stringMatching(/Budget one allows.*migrate --restart`. It overrides any PodDisruptionBudget/),
  ]);
});
