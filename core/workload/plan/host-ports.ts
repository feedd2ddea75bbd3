/**
 * Chooses the host ports of new pods. Nothing is stored: numbers repeat across nodes, and the scheduler keeps two pods
 * with the same number apart.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HostPortRange } from '../../../crds/host-ports.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { findHostPortProblem, getHostPorts, type HostPorts } from '../../pods/host-ports.ts';
import { ordinalOf } from '../../pods/ordinals.ts';
import { conditionOf, isScheduled, isTerminal } from '../../pods/predicates.ts';
import { fnv32 } from '../../util/hash.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker, Move, PlanInput } from './types.ts';

type Input = PlanInput<GameWorkload>;

/** Who has each number. Ranges of different workloads often overlap, so their pods count too. */
class PortUsage {
  readonly #input: Input;
  readonly #own: ReadonlyMap<number, { port: number; pod?: Pod }[]>;

  constructor(input: Input) {
    this.#input = input;
    const users = [
      ...[...input.pods, ...(input.unselected ?? [])].flatMap((pod) =>
        Object.values(getHostPorts(pod)).map((port) => ({ port, pod })),
      ),
      ...input.issued.flatMap(({ hostPorts = {} }) => Object.values(hostPorts).map((port) => ({ port }))),
    ];
    this.#own = Map.groupBy(users, ({ port }) => port);
  }

  count(port: number): number {
    return this.countOwn(port) + (this.#input.findOtherPortUsers?.(port).length ?? 0);
  }

  /** A lower bound on `count` that is much cheaper. */
  countOwn(port: number): number {
    return (this.#own.get(port)?.length ?? 0) + (this.#input.omitted?.ports.count(port) ?? 0);
  }

  /** The nodes on which the number is taken. */
  nodesOf(port: number): ReadonlySet<string | undefined> {
    const own = (this.#own.get(port) ?? []).flatMap(({ pod }) => pod ?? []);
    const pods = [...own, ...(this.#input.findOtherPortUsers?.(port) ?? [])];
    return new Set(pods.filter((pod) => isScheduled(pod) && !isTerminal(pod)).map(({ spec }) => spec.nodeName));
  }
}

interface Refusals {
  numbers: ReadonlySet<number>;
  /** A number that has this many users is probably taken on every node, so a refused one is the better guess. */
  untilUsers: number;
}

/**
 * A refusal may only mean that the cluster was full, and the workload may not use all nodes yet. So once all other numbers
 * seem taken, the later rounds try those and the refused ones in turn.
 */
function findRefusals({ from, to }: HostPortRange, { startFailures, input }: PlanSnapshot): Refusals {
  const refused = startFailures.ports.map(({ port }) => port).filter((port) => from <= port && port <= to);
  const triesTaken = startFailures.streaks.some(({ rounds }) => rounds > 1 && rounds % 2 === 1);
  return {
    numbers: new Set(refused.length > to - from ? refused.slice(Math.ceil(refused.length / 2)) : refused),
    untilUsers: triesTaken ? Number.POSITIVE_INFINITY : Math.max(1, Object.keys(input.nodes).length),
  };
}

/**
 * Yields the least used numbers without end. It starts anywhere in the range, so that a new match is unlikely to get the
 * late packets of one that has just ended.
 */
function* leastUsed(
  range: HostPortRange,
  usage: PortUsage,
  seed: string,
  refusals: Refusals,
): Generator<number, never> {
  const size = range.to - range.from + 1;
  const start = fnv32(seed) % size;
  const counts = new Map<number, number>();
  for (let level = 0; ; level += 1) {
    if (level === refusals.untilUsers) yield* [...refusals.numbers].filter((port) => usage.count(port) < level);
    for (let step = 0; step < size; step += 1) {
      const port = range.from + ((start + step) % size);
      if (usage.countOwn(port) > level || (level < refusals.untilUsers && refusals.numbers.has(port))) continue;
      if (!counts.has(port)) counts.set(port, usage.count(port));
      if (counts.get(port)! <= level) yield port;
    }
  }
}

function createChooser(snapshot: PlanSnapshot, ranges: HostPortRange[]): (pod: string) => HostPorts {
  const { input } = snapshot;
  const { workload, seed } = input;
  if (isGameStatefulSet(workload)) {
    const numberOf = ({ from, to }: HostPortRange, pod: string): number =>
      from + ((ordinalOf(workload.metadata.name, pod) ?? 0) % (to - from + 1));
    return (pod) => Object.fromEntries(ranges.map((range) => [range.name, numberOf(range, pod)]));
  }
  const usage = new PortUsage(input);
  const sources = ranges.map(
    (range) => [range.name, leastUsed(range, usage, seed, findRefusals(range, snapshot))] as const,
  );
  return () => Object.fromEntries(sources.map(([name, numbers]) => [name, numbers.next().value]));
}

/** A retried create keeps its numbers, because its first attempt may still be committed. */
export function addHostPorts(snapshot: PlanSnapshot, moves: Move[]): Move[] {
  const { hostPorts: ranges = [] } = snapshot.input.workload.spec;
  if (ranges.length === 0 || !moves.some(({ act }) => act === 'create')) return moves;
  const choose = createChooser(snapshot, ranges);
  return moves.map((move) =>
    move.act !== 'create' || move.hostPorts ? move : { ...move, hostPorts: choose(move.pod) },
  );
}

/** A pod without its port would run, but nobody could reach it. So the template counts as invalid. */
export function checkHostPorts<W extends GameWorkload>(
  input: PlanInput<W>,
): { input: PlanInput<W>; blockers: Blocker[] } {
  const problem = findHostPortProblem(input.workload);
  if (problem === undefined) return { input, blockers: [] };
  return {
    input: { ...input, invalidRevision: input.updateRevision },
    blockers: [
      { reason: 'FailedScale', message: `No pod gets this template, because of an error in the spec. ${problem}.` },
    ],
  };
}

/** Finds the pods that may be waiting for a host port. */
export const findUnschedulable = ({ unavailable, input }: PlanSnapshot): PodView[] =>
  input.workload.spec.hostPorts === undefined
    ? []
    : unavailable.filter(({ pod }) => conditionOf(pod, 'PodScheduled')?.reason === 'Unschedulable');

/** Reports the unschedulable pods that lack a port on every node that has a pod of the workload. */
export function getHostPortBlockers(snapshot: PlanSnapshot): Blocker[] {
  const waiting = findUnschedulable(snapshot);
  if (waiting.length === 0) return [];
  const usage = new PortUsage(snapshot.input);
  const nodes = Object.keys(snapshot.input.nodes);
  const isTaken = ([, port]: [string, number]): boolean => {
    const taken = usage.nodesOf(port);
    return taken.size > 0 && nodes.every((node) => taken.has(node));
  };
  return waiting.flatMap(({ name, pod }): Blocker[] => {
    const [portName, port] = Object.entries(getHostPorts(pod)).find(isTaken) ?? [];
    if (port === undefined) return [];
    const problem = `Pod ${name} cannot be scheduled, and its host port ${port} is taken on every node that the workload uses`;
    const message = `${problem}: widen the range "${portName}" in spec.hostPorts, or add nodes.`;
    return [{ reason: 'HostPortUnavailable', message, pod: name }];
  });
}
