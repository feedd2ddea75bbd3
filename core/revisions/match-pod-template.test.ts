import { describe, expect, it } from 'vitest';
import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { aPod, aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { aGameStatefulSet, aStatefulPod } from '../../test/support/fixtures/stateful-sets.ts';
import { withHostPorts } from '../pods/host-ports.ts';
import { newPod } from '../pods/new-pod.ts';
import { conflictsWithRevision, matchesDryRunPod } from './match-pod-template.ts';

const TEMPLATE: PodTemplateSpec = {
  metadata: { labels: { app: 'lobby' }, annotations: { team: 'red' } },
  spec: {
    containers: [
      {
        ...{ name: 'game', image: 'game:r2', args: ['--port', '7000'] },
        ports: [{ containerPort: 7000 }],
        env: [{ name: 'MODE', value: 'ranked' }],
        resources: { requests: { cpu: '500m' } },
      },
    ],
  },
};

/** Builds a pod as the API server would store it, with defaults, a token volume, a node and an index. */
function buildStoredPod(template: PodTemplateSpec, change: (pod: Pod) => void = () => undefined): Pod {
  const workload = aWorkload({ template });
  const pod = structuredClone(newPod(workload, { name: 'lost', number: 1, template }, 'lobby-a'));
  Object.assign(pod.spec, { nodeName: 'node-1', dnsPolicy: 'ClusterFirst', enableServiceLinks: true });
  pod.spec.volumes = [{ name: 'kube-api-access-x7f2p', projected: {} }];
  const [game] = pod.spec.containers;
  Object.assign(game!, { imagePullPolicy: 'IfNotPresent', volumeMounts: [{ name: 'kube-api-access-x7f2p' }] });
  game!.env = [{ name: 'POD_INDEX', value: '3' }, ...((game!.env as object[]) ?? [])];
  change(pod);
  return pod;
}

const game = (pod: Pod) => pod.spec.containers[0]! as unknown as Record<string, unknown>;

describe('conflictsWithRevision', () => {
  const conflicts = (pod: Pod, template = TEMPLATE) =>
    conflictsWithRevision(aWorkload({ template }), { name: 'r2', number: 2, template }, pod);

  it.each<[string, (pod: Pod) => void, boolean]>([
    ['ignores fields added by the API server', () => undefined, false],
    ['detects a different image', (pod) => Object.assign(game(pod), { image: 'game:r1' }), true],
    ['detects different arguments', (pod) => Object.assign(game(pod), { args: ['--port'] }), true],
    [
      'detects a different environment variable value',
      (pod) => Object.assign(game(pod), { env: [{ name: 'MODE', value: 'x' }] }),
      true,
    ],
    ['detects a missing container', (pod) => Object.assign(pod.spec, { containers: [] }), true],
    ['detects a missing annotation, such as restartedAt', (pod) => (pod.metadata.annotations = {}), true],
    ['ignores an injected container', (pod) => pod.spec.containers.push({ name: 'mesh', image: 'm' }), false],
    [
      'ignores an extra environment variable',
      (pod) => (game(pod).env as object[]).push({ name: 'X', value: '1' }),
      false,
    ],
    [
      'ignores the notation of a quantity',
      (pod) => Object.assign(game(pod), { resources: { requests: { cpu: '0.5' } } }),
      false,
    ],
    [
      'ignores a default that admission changed',
      (pod) => Object.assign(game(pod), { imagePullPolicy: 'Always' }),
      false,
    ],
    [
      'ignores a readiness gate that was enabled later',
      (pod) => Object.assign(pod.spec, { readinessGates: [] }),
      false,
    ],
  ])('%s', (_title, change, want) => {
    expect(conflicts(buildStoredPod(TEMPLATE, change))).toBe(want);
  });
});

describe('matchesDryRunPod', () => {
  const workload = aWorkload({ template: TEMPLATE });
  const dryRunPod = buildStoredPod(TEMPLATE, (pod) => {
    Object.assign(pod.spec, { nodeName: undefined, volumes: [{ name: 'kube-api-access-other', projected: {} }] });
    Object.assign(game(pod), { volumeMounts: [{ name: 'kube-api-access-other' }] });
  });

  it.each<[string, (pod: Pod) => void, boolean]>([
    ['accepts a pod that equals the dry-run result', () => undefined, true],
    ['accepts explicit defaults', (pod) => Object.assign(pod.spec, { restartPolicy: 'Always' }), true],
    ['rejects an extra container', (pod) => pod.spec.containers.push({ name: 'mesh', image: 'm' }), false],
    ['rejects a different image', (pod) => Object.assign(game(pod), { image: 'game:r1' }), false],
    ['rejects a pod that lacks a template annotation', (pod) => (pod.metadata.annotations = {}), false],
  ])('%s', (_title, change, want) => {
    expect(matchesDryRunPod(workload, dryRunPod, buildStoredPod(TEMPLATE, change))).toBe(want);
  });

  it('ignores the per-pod claims and hostname of a GameStatefulSet', () => {
    const set = aGameStatefulSet({
      serviceName: 'lobby',
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }],
    });
    const podOf = (ordinal: number) =>
      newPod(set, { name: 'r2', number: 2, template: set.spec.template }, `lobby-${ordinal}`);
    expect(matchesDryRunPod(set, podOf(4), podOf(0))).toBe(true);
    expect(matchesDryRunPod(set, podOf(4), aStatefulPod(0, 'r2').build())).toBe(false);
  });
});

it('a pod with more fields than the template neither conflicts nor matches', () => {
  const template = templateOf('game:r2');
  const workload = aWorkload({ template });
  const pod = aPod('r2', 'lobby-a')
    .with(({ spec }) => spec.containers.push({ name: 'mesh', image: 'm' }))
    .build();
  const dryRunPod = newPod(workload, { name: 'r2', number: 2, template }, 'lobby-x');
  expect([
    conflictsWithRevision(workload, { name: 'r2', number: 2, template }, pod),
    matchesDryRunPod(workload, dryRunPod, pod),
  ]).toEqual([false, false]);
});

describe('a pod with a host port', () => {
  const templateWith = (port: number): PodTemplateSpec => {
    const ports = [{ name: 'players', containerPort: port, protocol: 'UDP' }, { containerPort: port }];
    const container = { name: 'game', image: 'game:r2', ports, readinessProbe: { tcpSocket: { port } } };
    return { ...TEMPLATE, spec: { containers: [container] } };
  };
  const podWith = (port: number, players: number, passthrough: boolean): Pod =>
    withHostPorts(buildStoredPod(templateWith(port)), { players }, [
      { name: 'players', from: 1, to: 9999, passthrough },
    ]);

  it('matches whether or not its init container has the variables, which 0.6.0 did not set', () => {
    const initContainers = [{ name: 'render', image: 'render:1' }];
    const template = { ...TEMPLATE, spec: { ...templateWith(7000).spec, initContainers } };
    const workload = aWorkload({ template });
    const build = (players: number): Pod => withHostPorts(buildStoredPod(template), { players });
    const old = build(7001);
    delete old.spec.initContainers![0]!.env;
    for (const pod of [old, build(7002)]) {
      expect(conflictsWithRevision(workload, { name: 'r2', number: 2, template }, pod)).toBe(false);
      expect(matchesDryRunPod(workload, build(7003), pod)).toBe(true);
    }
  });

  it.each([
    [true, true],
    [true, false],
    [false, true],
  ])('is compared by the port of its template (passthrough then: %s, now: %s)', (then, now) => {
    const template = templateWith(7000);
    const workload = aWorkload({ template });
    const compare = (pod: Pod) => ({
      conflicts: conflictsWithRevision(workload, { name: 'r2', number: 2, template }, pod),
      matches: matchesDryRunPod(workload, podWith(7000, 7100, now), pod),
    });
    expect(compare(podWith(7000, 7142, then))).toEqual({ conflicts: false, matches: true });
    expect(compare(podWith(6000, 7142, then))).toEqual({ conflicts: true, matches: false });
  });
});
