/** The fleet demo: players are connected to claimed servers on real nodes while a canary replaces the free ones. */
import { readResult } from '../../../core/util/run-result.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Matchmaker } from '../../../examples/arena/matchmaker.ts';
import { gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { withAllocator } from '../arena/allocator.ts';
import { gameImage, publishGameServer } from '../arena/image.ts';
import { type MatchResult, playMatch } from '../arena/matches.ts';
import { type Operator, type OperatorFlags, type OperatorOptions, withOperator } from '../operator.ts';
import type { Devstack } from '../stack.ts';
import { sampleDuring, waitFor } from '../wait.ts';
import { createCommandRunner, type DemoOperator, runHoldfast } from './environment.ts';
import { formatFleet, formatMatches } from './fleet-summary.ts';
import { formatResumePrompt, toFlags } from './resume-prompt.ts';

const KEY = { kind: 'gamedeployment', namespace: 'default', name: 'arena-match' };
const TARGET = `gd/${KEY.name}`;
/** One player for each entry plays matches of that length in a row. The last two stay in one match until the end. */
const MATCH_SECONDS = [7, 9, 11, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
/** Only ends a hang. */
const CLAIM_TIMEOUT_MS = 300_000;

export function withArenaOperator(options: OperatorOptions, use: (operator: Operator) => Promise<void>): Promise<void> {
  const prepare = async (stack: Devstack): Promise<OperatorFlags> => {
    for (const version of [1, 2]) await publishGameServer(stack, version);
    return {};
  };
  const setup = { realNodes: 2, components: ['temporal'], useServiceAccount: true, useClusterNetwork: true } as const;
  return withOperator({ ...options, ...setup, prepare }, use);
}

/** @throws Error if a match is cut off, or the rollout does not complete. */
export async function runFleetDemo(operator: DemoOperator, isUnattended: boolean): Promise<void> {
  const runCommand = createCommandRunner(operator.stack);
  await runCommand('kubectl', 'apply', '-f', 'examples/arena/fleet.yaml');
  await runCommand('kubectl', 'wait', TARGET, '--for=condition=Ready', '--timeout=5m');
  await withAllocator(operator, KEY.name, (matchmaker) => playThroughRollout(operator, matchmaker, isUnattended));
}

async function playThroughRollout(
  operator: DemoOperator,
  matchmaker: Matchmaker,
  isUnattended: boolean,
): Promise<void> {
  console.log(`\nThe matchmaker now gets servers for ${MATCH_SECONDS.length} players from \`holdfast allocator\`.`);
  console.log('Two of them stay in their first match until the rollout is complete.\n');
  const matches = new Matches(operator.stack, matchmaker);
  const rollout = rollOut(operator, matches, isUnattended).finally(() => matches.end());
  const players = MATCH_SECONDS.map((seconds) => matches.keepPlaying(seconds));
  await showFleetDuring(Promise.all([rollout, ...players]), operator);

  console.log(`\n${formatMatches(matches.results)}\n`);
  const cutOff = matches.results.find(({ error }) => error !== undefined);
  if (cutOff !== undefined) throw new Error(`a match was cut off: ${cutOff.error}`);
  const outcome = await rollout;
  if (outcome !== 'Completed') throw new Error(`the rollout ended as ${outcome}`);
}

class Matches {
  readonly results: MatchResult[] = [];
  readonly #stack: Devstack;
  readonly #matchmaker: Matchmaker;
  #lastId = 0;
  #hasEnded = false;

  constructor(stack: Devstack, matchmaker: Matchmaker) {
    this.#stack = stack;
    this.#matchmaker = matchmaker;
  }

  async keepPlaying(seconds: number): Promise<void> {
    while (!this.#hasEnded) {
      const server = await this.#matchmaker.claim(`match-${++this.#lastId}`, CLAIM_TIMEOUT_MS);
      const endsAt = performance.now() + seconds * 1000;
      this.results.push(await playMatch(this.#stack, server, () => this.#hasEnded || performance.now() > endsAt));
    }
  }

  end(): void {
    this.#hasEnded = true;
  }
}

const readFleet = ({ cluster }: Operator): Promise<GameDeployment> => cluster.get(gameDeployments, KEY);

/** Returns the outcome. */
async function rollOut(operator: DemoOperator, matches: Matches, isUnattended: boolean): Promise<string> {
  const { stack, temporal, dashboard } = operator;
  await waitFor(async () => matches.results.length > 0, { what: 'the end of a match' });
  await runHoldfast(stack, ['set', 'image', TARGET, `game=${gameImage(2)}`]);
  await createCommandRunner(stack)('kubectl', 'wait', TARGET, '--for=condition=Paused', '--timeout=5m');
  await waitFor(async () => matches.results.some(({ version }) => version === '2'), { what: 'a match on the canary' });
  await runHoldfast(stack, ['get', TARGET]);
  const binding = { revision: (await readFleet(operator)).status?.updateRevision, step: 1 };
  if (isUnattended) await runHoldfast(stack, ['resume', TARGET, ...toFlags(binding)]);
  else console.log(`\n${formatResumePrompt(stack, dashboard, { ...KEY, binding }, process.env)}\n`);
  const { outcome } = await readResult(temporal.workflow.getHandle(rolloutId(KEY)));
  await runHoldfast(stack, ['get', TARGET]);
  return outcome;
}

/** Prints a line when the numbers have changed, but not during a pause, where it would scroll the prompt away. */
async function showFleetDuring(work: Promise<unknown>, operator: Operator): Promise<void> {
  const startedAt = performance.now();
  let lastLine = '';
  await sampleDuring(work, 1000, async () => {
    const { status } = await readFleet(operator);
    const isPaused = status?.conditions?.some(({ type, status }) => type === 'Paused' && status === 'True');
    const line = formatFleet(
      (await operator.cluster.list(pods, { namespace: KEY.namespace, labelSelector: '!holdfast.dev/prewarm' })).items,
    );
    if (isPaused || line === lastLine) return;
    console.log(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(6)} s  ${line}`);
    lastLine = line;
  });
}
