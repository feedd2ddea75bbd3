import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { afterFailures, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, iso, NOW, templateOf } from '../../../test/support/fixtures/pods.ts';
import { HOST_PORTS_ANNOTATION, withHostPorts } from '../../pods/host-ports.ts';
import { newPod } from '../../pods/new-pod.ts';
import { conflictsWithRevision, matchesDryRunPod } from '../../revisions/match-pod-template.ts';
import type { Plan } from './types.ts';

const ports = [
  { name: 'game-udp', containerPort: 7000, protocol: 'UDP' },
  { containerPort: 7000, protocol: 'TCP' },
  { name: 'admin', containerPort: 8080 },
];
const env = [{ name: 'URL', value: ':$(HOST_PORT_GAME_UDP)' }];
const template = { ...templateOf('game:r2'), spec: { containers: [{ name: 'game', image: 'game:r2', ports, env }] } };
const specOf = (replicas: number) => ({ replicas, template, hostPorts: [{ name: 'game-udp', from: 7000, to: 7002 }] });
const holding = (port: number) => aPod('r2').annotated({ [HOST_PORTS_ANNOTATION]: `{"game-udp":${port}}` });
const waitingFor = (port: number) =>
  holding(port)
    .node(undefined)
    .phase('Pending')
    .notReady()
    .condition({ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' })
    .build();
const numbers = ({ moves }: Plan) =>
  moves.flatMap((move) => (move.act === 'create' ? [move.hostPorts?.['game-udp'] ?? 0] : [])).sort((a, b) => a - b);

describe('the host ports of new pods', () => {
  it.each(['a', 'b', 'c', 'd'])('use the range evenly, and repeat when it is used up (seed %s)', (seed) => {
    expect(numbers(plan({ spec: specOf(6), seed }))).toEqual([7000, 7000, 7001, 7001, 7002, 7002]);
  });

  it('avoid those of terminating pods and issued names', () => {
    const terminating = holding(7000).with(({ metadata }) => Object.assign(metadata, { deletionTimestamp: iso(NOW) }));
    const issued = [{ pod: 'lobby-x', revision: 'r2', hostPorts: { 'game-udp': 7002 } }];
    expect(numbers(plan({ spec: specOf(2), pods: [terminating.build()], issued }))).toEqual([7001]);
  });

  it.each([
    [7001, [7001]],
    [9000, [7000, 7001, 7002]],
  ])('of a refused create with %i are among %j when it is retried', (port, expected) => {
    const issued = [{ pod: 'lobby-x', revision: 'r2', hostPorts: { 'game-udp': port } }];
    const unresolved = [{ act: 'create', pod: 'lobby-x', outcome: 'refused' } as const];
    expect(numbers(plan({ spec: specOf(1), issued, unresolved }))).toEqual([expect.toBeOneOf(expected)]);
  });

  it('avoid those of pods that are about to be released', () => {
    const unselected = [holding(7000).build(), holding(7002).build()];
    for (const seed of 'abcd') expect(numbers(plan({ spec: specOf(3), unselected, seed }))).toEqual([7001]);
  });

  it('avoid those of other workloads', () => {
    const findOtherPortUsers = (port: number): Pod[] => (port === 7002 ? [] : [holding(port).build()]);
    expect(numbers(plan({ spec: specOf(1), findOtherPortUsers }))).toEqual([7002]);
  });

  it('avoid a place of which only a port in `with` is taken', () => {
    const result = plan({
      spec: { ...specOf(2), hostPorts: [{ name: 'game-udp', from: 7000, to: 8082, with: ['admin'] }] },
      revisions: [{ name: 'r2', number: 2, template }],
      stableRevision: 'r2',
      findOtherPortUsers: (port) => (port === 8081 ? [holding(port).build()] : []),
    });
    expect(numbers(result)).toEqual([7000, 7002]);
    expect(result.moves).toContainEqual(expect.objectContaining({ hostPorts: { 'game-udp': 7002, admin: 8082 } }));
  });

  it('stay the same in a retry', () => {
    const issued = [{ pod: 'lobby-x', revision: 'r2', hostPorts: { 'game-udp': 9 } }];
    const unresolved = [{ act: 'create', pod: 'lobby-x', outcome: 'unknown' } as const];
    expect(numbers(plan({ spec: specOf(1), issued, unresolved }))).toEqual([9]);
  });

  it.each([
    [{ hostPorts: [{ name: 'typo', from: 1, to: 2 }] }, 'spec.hostPorts[0].name'],
    [{ template: { spec: { ...template.spec, hostNetwork: true } } }, 'spec.template.spec.hostNetwork'],
  ])('must fit the template, or no pod is created or updated (%#)', (changes, field) => {
    const result = plan({ spec: { ...specOf(2), ...changes }, stableRevision: 'r2', pods: [aPod('r1').build()] });
    expect(result.moves).toEqual([]);
    expect(result.blockers[0]).toMatchObject({ reason: 'FailedScale', message: expect.stringContaining(field) });
  });
});

describe('an unschedulable pod', () => {
  const SETTLED = { stableRevision: 'r2' };
  const nodes = { 'node-1': { ready: true }, 'node-2': { ready: true } };

  it('is reported if the range is used up', () => {
    const pods = [...[7000, 7001, 7002].map((port) => holding(port).build()), waitingFor(7000)];
    const result = plan({ spec: specOf(4), pods });
    expect(result.blockers[0]).toMatchObject({ reason: 'HostPortUnavailable', pod: pods[3]!.metadata.name });
  });

  it('is replaced by one with another number, although its own is the least used', () => {
    const running = [holding(7000).build(), holding(7002).build()];
    const refused = waitingFor(7001);
    const first = plan({ ...SETTLED, spec: specOf(3), pods: [...running, refused] });
    expect(first).toMatchObject({ moves: [{ pod: refused.metadata.name }], blockers: [{ reason: 'PodsNotReady' }] });
    const next = plan({ ...SETTLED, spec: specOf(4), pods: running, startFailures: first.startFailures, nodes });
    expect(numbers(next)).toEqual([7000, 7002]);
  });

  it('gets its number again if the others are taken on every node, but not in each round', () => {
    const pods = [holding(7000).build(), holding(7002).build()];
    const numberIn = (rounds: number) => {
      const startFailures = {
        ...afterFailures('r2', rounds).startFailures,
        ports: [{ port: 7001, atMs: NOW, pod: 'gone' }],
      };
      return numbers(plan({ ...SETTLED, spec: specOf(3), pods, startFailures }))[0] === 7001;
    };
    expect([1, 2, 3, 4].map(numberIn)).toEqual([true, true, false, true]);
  });

  it.each([
    ['usable', { ready: true }, 0, false],
    ['failing', { ready: true }, 2, true],
    [
      'leaving',
      { ready: true, leavingTaints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' as const }] },
      0,
      true,
    ],
    ['not ready', { ready: false }, 0, true],
  ])('gets its number again unless the node on which the others are free is usable: %s', (_, other, count, isAgain) => {
    const pods = [holding(7000).node('node-1').build(), holding(7002).node('node-1').build()];
    const failing = [{ name: 'node-2', revision: 'r2', count, atMs: NOW }];
    const startFailures = { streaks: [], nodes: failing, ports: [{ port: 7001, atMs: NOW, pod: 'gone' }] };
    const nodes = { 'node-1': { ready: true }, 'node-2': other };
    expect(numbers(plan({ ...SETTLED, spec: specOf(3), pods, startFailures, nodes }))[0] === 7001).toBe(isAgain);
  });

  it('stays for up to five minutes, so that an autoscaler acts on it', () => {
    const { startFailures } = afterFailures('r2', 20);
    startFailures.streaks[0]!.trouble.reason = 'PodsUnschedulable';
    const result = plan({
      ...SETTLED,
      startFailures,
      spec: specOf(1),
      pods: [waitingFor(7000)],
      nowMs: NOW + 200_000,
    });
    expect(result).toMatchObject({ moves: [], lookAgainAtMs: NOW + 300_000 });
  });

  it('follows a corrected range without waiting for the next round', () => {
    const result = plan({ ...SETTLED, ...afterFailures('r2', 20), spec: specOf(1), pods: [waitingFor(6000)] });
    expect(result.moves).toMatchObject([{ act: 'delete' }]);
  });

  it('leaves some numbers in use after a full cluster has refused them all', () => {
    const ports = [7001, 7000, 7002].map((port) => ({ port, atMs: NOW, pod: 'gone' }));
    expect(numbers(plan({ spec: specOf(2), startFailures: { streaks: [], nodes: [], ports } }))).toEqual([7000, 7001]);
  });

  it('is kept if every number has a pod that waits, or if it is about to get a node', () => {
    const nominated = waitingFor(7000);
    nominated.status!.nominatedNodeName = 'node-1';
    for (const pods of [[7000, 7001, 7002].map(waitingFor), [nominated]])
      expect(filterMoves(plan({ ...SETTLED, spec: specOf(pods.length), pods }), 'delete')).toEqual([]);
  });

  it('is one of only five that are replaced at a time', () => {
    const pods = Array.from({ length: 20 }, (_, index) => waitingFor(7000 + index));
    const spec = { ...specOf(20), hostPorts: [{ name: 'game-udp', from: 7000, to: 7999 }] };
    expect(plan({ ...SETTLED, spec, pods }).moves).toHaveLength(5);
  });
});

describe('a pod with host ports', () => {
  const workload = aWorkload(specOf(1));
  const revision = { name: 'r2', number: 2, template };
  const podWith = (port: number) => withHostPorts(newPod(workload, revision, 'lobby-x'), { 'game-udp': port, gone: 1 });

  it('has the number for both protocols, and in a variable that others can reference', () => {
    const { spec, metadata } = podWith(7001);
    expect(spec.containers[0]).toMatchObject({
      ports: [{ hostPort: 7001 }, { hostPort: 7001 }, expect.not.objectContaining({ hostPort: 7001 })],
      env: [{ name: 'HOST_PORT_GAME_UDP', value: '7001' }, ...env],
    });
    expect(metadata.annotations?.[HOST_PORTS_ANNOTATION]).toBe('{"game-udp":7001}');
  });

  it('still matches its template', () => {
    expect(conflictsWithRevision(workload, revision, podWith(7001))).toBe(false);
    expect(matchesDryRunPod(workload, podWith(7000), podWith(7001))).toBe(true);
  });
});
