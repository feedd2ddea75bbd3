/** The `downtime` part: updates a game that is slow to pull and to start, as a Deployment and in place. */
import { GAME_REPOSITORY, gameImage, publishGameServer } from '../../devstack/arena/image.ts';
import type { Log } from '../../devstack/build.ts';
import type { Operator } from '../../devstack/operator.ts';
import { run } from '../../devstack/run.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { applyObject } from '../workloads.ts';
import { buildServers, type Method, SERVERS } from './methods.ts';
import { type DowntimeObservation, observeUpdate } from './observe.ts';

/** A pull takes this many times as long as the game's start. */
const PULL_FACTORS = [1, 5];

export interface DowntimeOptions {
  methods: readonly Method[];
  startSeconds: number;
}

interface Turn {
  /** From 1. */
  round: number;
  method: Method;
  pullSeconds: number;
}

export type Update = Turn & DowntimeObservation;

export interface DowntimeResult {
  rounds: number;
  startSeconds: number;
  updates: Update[];
}

/** Every second round has the reverse order, so that a steady drift of the machine favors no method. */
function listTurns({ methods, startSeconds }: DowntimeOptions, rounds: number): Turn[] {
  return Array.from({ length: rounds }, (_, index) => {
    const order = index % 2 === 0 ? methods : methods.toReversed();
    return PULL_FACTORS.flatMap((factor) =>
      order.map((method) => ({ round: index + 1, method, pullSeconds: factor * startSeconds })),
    );
  }).flat();
}

export async function measureDowntime(
  operator: Operator,
  options: DowntimeOptions,
  rounds: number,
  log: Log,
): Promise<DowntimeResult> {
  const { methods, startSeconds } = options;
  let version = 1;
  await publishGameServer(operator.stack, version);
  for (const method of methods) await applyObject(operator, buildServers(method, version, startSeconds));
  const updates: Update[] = [];
  for (const turn of listTurns(options, rounds)) {
    const observation = await measureUpdate(operator, turn, ++version, startSeconds);
    const down = observation.downSeconds.map((seconds) => seconds.toFixed(1)).join(', ');
    const name = `round ${turn.round}, pull of ${turn.pullSeconds} s, ${turn.method}`;
    log(`${name}: ${observation.rolloutSeconds.toFixed(1)} s, servers down for ${down} s`);
    updates.push({ ...turn, ...observation });
  }
  return { rounds, startSeconds, updates };
}

/** Every update has a new image that shares no layer with earlier ones, so each node must pull all of it. */
async function measureUpdate(
  operator: Operator,
  { method, pullSeconds }: Turn,
  version: number,
  startSeconds: number,
): Promise<DowntimeObservation> {
  const { stack } = operator;
  const { registry } = stack.realCluster();
  const imageBytes = await readImageBytes(stack, await publishGameServer(stack, version));
  const timeoutMs = 120_000 + 2 * SERVERS * (pullSeconds + startSeconds) * 1000;
  const observation = await observeUpdate(operator, { method, version, timeoutMs }, async () => {
    registry.throttleEachNode(imageBytes / pullSeconds, GAME_REPOSITORY);
    await applyObject(operator, buildServers(method, version, startSeconds));
  });
  const nodes = new Set(registry.pullsOf(gameImage(version))).size;
  if (nodes !== SERVERS) throw new Error(`${method}: ${nodes} nodes pulled ${gameImage(version)}, not ${SERVERS}`);
  return observation;
}

/** Compressed. */
async function readImageBytes({ binaries }: Devstack, reference: string): Promise<number> {
  const { layers } = JSON.parse(await run(binaries.crane, ['manifest', reference])) as { layers: { size: number }[] };
  return layers.reduce((total, { size }) => total + size, 0);
}
