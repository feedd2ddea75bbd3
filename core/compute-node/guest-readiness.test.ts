import { expect, test } from 'vitest';
import { readinessProbeSchema } from '../../crds/compute/readiness-probe.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { DEFINITION_ANNOTATION } from './names.ts';
import type { Instance } from './observation.ts';
import { planVm } from './plan.ts';
import { qemuProbe } from './pod/probes.ts';
import { AGENT_PORT, RESERVED_PORTS } from './pod-network.ts';
import type { VmDefinition } from './protocol.ts';

const NOW_MS = Date.parse('2026-01-01T01:00:00Z');
const PROBE = readinessProbeSchema.parse({ tcpSocket: { port: 22 } });

const ago = (seconds: number): string => new Date(NOW_MS - seconds * 1000).toISOString();
const definition = (mode: string): VmDefinition => ({ network: { mode }, readinessProbe: PROBE }) as VmDefinition;

interface Situation {
  passes: boolean;
  /** Seconds since the pod's readiness changed, the guest began to run, and the agent exited. */
  changed?: number;
  running?: number;
  exited?: number;
}

function describeStatus({ passes, changed = 500, running = 600, exited }: Situation): string {
  const placement = { cluster: 'local', node: 'n', instanceId: 'i', state: 'Bound', placedAt: ago(900) };
  const vm = computeNode('db', {}, { phase: 'Starting', placement } as never);
  const isPodReady = passes && exited === undefined;
  const state = exited === undefined ? { running: {} } : { terminated: { finishedAt: ago(exited) } };
  const pod = {
    metadata: { name: 'vm-db', annotations: { [DEFINITION_ANNOTATION]: JSON.stringify(definition('Bridge')) } },
    spec: { nodeName: 'n', containers: [{ name: 'vm', readinessProbe: PROBE }] },
    status: {
      conditions: [{ type: 'Ready', status: isPodReady ? 'True' : 'False', lastTransitionTime: ago(changed) }],
      containerStatuses: [{ name: 'vm', ready: passes }],
      initContainerStatuses: [{ name: 'agent', state }],
    },
  };
  const agent = { state: 'running', since: ago(running), sequence: 1, bootCount: 1, crashCount: 0 };
  const instance = { kind: 'instance', node: 'Ready', pod, agent } as unknown as Instance;
  const { status } = planVm(vm, instance, { nowMs: NOW_MS, schedulingTimeoutMs: 1 });
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  return `${status.phase} ${status.openstackStatus} ${ready?.status} ${ready?.reason}`;
}

const READY = 'Running ACTIVE True Running';
const NOT_READY = 'Running ACTIVE False GuestNotReady';

test.each<[string, Situation, string]>([
  ['the probe passes', { passes: true }, READY],
  ['the probe has failed for long', { passes: false }, NOT_READY],
  ['the probe passed in this boot', { passes: true, running: 5, changed: 1 }, READY],
  ['the pod is still ready from the last boot', { passes: true, running: 5 }, NOT_READY],
  ['the guest came back before the threshold', { passes: true, running: 19 }, READY],
  ['the agent restarts', { passes: true, changed: 1, exited: 1 }, READY],
  ['the agent restarts while the probe fails', { passes: false, exited: 1 }, NOT_READY],
  [
    'the agent is gone for long',
    { passes: true, changed: 61, exited: 61 },
    'Unknown UNKNOWN Unknown AgentUnresponsive',
  ],
])('%s', (_, situation, expected) => {
  expect(describeStatus(situation)).toBe(expected);
});

test.each([
  ['Bridge', 5, 'kubelet'],
  ['Nat', 5, 'kubelet'],
  ['Bridge', 6, 'agent'],
  ['Nat', 3600, 'agent'],
  ['User', 5, 'agent'],
])('in %s mode with a period of %d s, the %s probes', (mode, periodSeconds, by) => {
  const readinessProbe = { ...PROBE, periodSeconds };
  const readyz = { httpGet: { port: AGENT_PORT }, periodSeconds: 1 };
  const probe = qemuProbe({ ...definition(mode), readinessProbe });
  expect(probe).toMatchObject(by === 'agent' ? readyz : readinessProbe);
});

test("the agent's ports cannot be probed", () => {
  const { first, last } = RESERVED_PORTS;
  const isValid = (port: number): boolean => readinessProbeSchema.safeParse({ httpGet: { port } }).success;
  expect([first - 1, first, last, last + 1].map(isValid)).toEqual([true, false, false, true]);
});
