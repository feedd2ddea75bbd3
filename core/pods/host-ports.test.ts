import { describe, expect, it } from 'vitest';
import type { HostPortRange } from '../../crds/host-ports.ts';
import type { Container, PodSpec } from '../../crds/kubernetes.ts';
import { aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { findHostPortProblem, type HostPorts, withHostPorts } from './host-ports.ts';
import { newPod } from './new-pod.ts';

const PLAYERS = { name: 'players', from: 7000, to: 7099, passthrough: true };
const udp = { name: 'players', containerPort: 7000, protocol: 'UDP' };
const admin = { name: 'admin', containerPort: 8080 };
const game = (fields: object): Container => ({ name: 'game', image: 'game:1', ports: [udp], ...fields });
const sidecar = (ports: object[]): Container => ({ name: 'proxy', image: 'proxy:1', restartPolicy: 'Always', ports });
const workloadOf = (spec: PodSpec, hostPorts: HostPortRange[]) =>
  aWorkload({ template: { ...templateOf('game:1'), spec }, hostPorts });

function build(container: Container, numbers: HostPorts, ranges: HostPortRange[]): Container {
  const workload = workloadOf({ containers: [container] }, ranges);
  const pod = newPod(workload, { name: 'r1', number: 1, template: workload.spec.template }, 'lobby-a');
  return withHostPorts(pod, numbers, ranges).spec.containers[0]!;
}

it('init containers get the variables of all host ports, before their own', () => {
  const url = { name: 'URL', value: ':$(HOST_PORT_PLAYERS)' };
  const render = { name: 'render', image: 'render:1', env: [url, { name: 'CONTAINER_PORT_PLAYERS', value: '7000' }] };
  const ranges = [PLAYERS, { name: 'admin', from: 8000, to: 8099 }];
  const workload = workloadOf(
    { containers: [game({ ports: [udp, admin] })], initContainers: [render, sidecar([])] },
    ranges,
  );
  const pod = newPod(workload, { name: 'r1', number: 1, template: workload.spec.template }, 'lobby-a');
  const env = [
    { name: 'HOST_PORT_PLAYERS', value: '7042' },
    { name: 'HOST_PORT_ADMIN', value: '8042' },
    { name: 'CONTAINER_PORT_PLAYERS', value: '7042' },
  ];
  expect(withHostPorts(pod, { players: 7042, admin: 8042 }, ranges).spec.initContainers).toEqual([
    { ...render, env: [...env, url] },
    { ...sidecar([]), env },
  ]);
});

describe('passthrough', () => {
  const probesOf = (port: number) => ({
    startupProbe: { tcpSocket: { port: 'players' } },
    readinessProbe: { grpc: { port } },
    livenessProbe: { httpGet: { port: 8080 } },
    lifecycle: { preStop: { httpGet: { port, path: '/save' } } },
  });

  it('renumbers both protocols and the probes, and overrides the default of the variable', () => {
    const env = [{ name: 'CONTAINER_PORT_PLAYERS', value: '7000' }];
    const container = game({ ports: [udp, { containerPort: 7000 }, admin], env, ...probesOf(7000) });
    const numbers = { containerPort: 7042, hostPort: 7042 };
    expect(build(container, { players: 7042 }, [PLAYERS])).toMatchObject({
      ports: [{ ...udp, ...numbers }, numbers, admin],
      env: ['HOST_PORT_PLAYERS', 'CONTAINER_PORT_PLAYERS'].map((name) => ({ name, value: '7042' })),
      ...probesOf(7042),
    });
    expect(build(container, { players: 7042 }, [{ ...PLAYERS, passthrough: false }])).toMatchObject({
      ports: [{ ...udp, hostPort: 7042 }, { containerPort: 7000 }, admin],
      env: [{ name: 'HOST_PORT_PLAYERS' }, ...env],
      ...probesOf(7000),
    });
  });

  it('does not confuse a new number with the old one of another port', () => {
    const container = game({ ports: [udp, { name: 'voice', containerPort: 7001 }], ...probesOf(7000) });
    const ranges = [PLAYERS, { name: 'voice', from: 7100, to: 7199, passthrough: true }];
    expect(build(container, { players: 7001, voice: 7100 }, ranges)).toMatchObject({
      ports: [7001, 7100].map((port) => ({ containerPort: port, hostPort: port })),
      ...probesOf(7001),
    });
  });

  it('leaves the other protocol, and its probe, to its own range', () => {
    const container = game({ ports: [udp, { name: 'query', containerPort: 7000 }], ...probesOf(7000) });
    const ranges = [
      { ...PLAYERS, from: 7001 },
      { name: 'query', from: 7100, to: 7199 },
    ];
    expect(build(container, { players: 7042, query: 7100 }, ranges)).toMatchObject({
      ports: [{ containerPort: 7042 }, { containerPort: 7000, hostPort: 7100 }],
      ...probesOf(7000),
    });
  });
});

describe('the ports in `with`', () => {
  const query = { name: 'query', containerPort: 7001, protocol: 'UDP' };
  const ports = [udp, { name: 'tcp', containerPort: 7000 }, query, { containerPort: 7001 }];
  const container = game({ ports, readinessProbe: { tcpSocket: { port: 7001 } } });
  const range = { ...PLAYERS, with: ['tcp', 'query'] };
  const numbers = [7042, 7042, 7043, 7043];
  const variables = (prefix: string) =>
    ['PLAYERS', 'TCP', 'QUERY'].map((name, index) => ({ name: `${prefix}_PORT_${name}`, value: `${numbers[index]}` }));

  it('keep their distances, for both protocols', () => {
    expect(build(container, { players: 7042 }, [{ ...range, passthrough: false }])).toMatchObject({
      ports: ports.map((port, index) => ({ ...port, hostPort: numbers[index] })),
      env: variables('HOST'),
    });
  });

  it('follow passthrough', () => {
    expect(findHostPortProblem(workloadOf({ containers: [container] }, [range]))).toBeUndefined();
    expect(build(container, { players: 7042 }, [range])).toMatchObject({
      ports: numbers.map((port) => ({ containerPort: port, hostPort: port })),
      env: [...variables('HOST'), ...variables('CONTAINER')],
      readinessProbe: { tcpSocket: { port: 7043 } },
    });
  });

  it.each([
    [{ with: ['typo'] }, 'spec.hostPorts[0].with'],
    [{ to: 7000 }, 'spec.hostPorts[0].to: the range must reach 7001'],
  ])('are refused with %j', (changes, text) => {
    expect(findHostPortProblem(workloadOf({ containers: [container] }, [{ ...range, ...changes }]))).toContain(text);
  });
});

describe('findHostPortProblem', () => {
  const other = { containerPort: 7050 };
  const voice = { name: 'voice', containerPort: 9000 };
  const VOICE = { name: 'voice', from: 9000, to: 9099 };

  it.each<[string, PodSpec]>([
    ['of the container', { containers: [game({ ports: [udp, other] })] }],
    ['of a sidecar', { containers: [game({})], initContainers: [sidecar([other])] }],
    ['that only a probe names', { containers: [game({ livenessProbe: { tcpSocket: { port: 7050 } } })] }],
  ])('refuses passthrough over another port %s', (_, spec) => {
    expect(findHostPortProblem(workloadOf(spec, [PLAYERS]))).toMatch(/^spec.hostPorts\[0]: .* port 7050$/);
    expect(findHostPortProblem(workloadOf(spec, [{ ...PLAYERS, passthrough: false }]))).toBeUndefined();
  });

  it('accepts passthrough over the number that it replaces', () => {
    const container = game({ ports: [udp, { containerPort: 7000 }], livenessProbe: { tcpSocket: { port: 7000 } } });
    expect(findHostPortProblem(workloadOf({ containers: [container] }, [PLAYERS]))).toBeUndefined();
  });

  it("refuses a sidecar's port", () => {
    const spec = { containers: [game({})], initContainers: [sidecar([voice])] };
    expect(findHostPortProblem(workloadOf(spec, [VOICE]))).toContain('has no port named "voice"');
  });
});
