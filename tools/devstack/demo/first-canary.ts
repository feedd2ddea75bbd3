/** The default demo: a canary of examples/first-canary on the simulated node, while somebody plays on one server. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import type { RolloutResult } from '../../../core/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { gameDeployments } from '../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { findFreeRange } from '../ports.ts';
import { withSimulatedNode } from '../simulated-node/node.ts';
import type { StartListener } from '../simulated-node/pod.ts';
import type { Devstack } from '../stack.ts';
import { waitForEnter } from './dashboard.ts';
import { createCommandRunner, type DemoOperator, ROOT, runHoldfast } from './environment.ts';
import { buildResumeSignalArgs, formatHistoryLine, formatResumePrompt, RESUME_TIMEOUT_MS } from './resume-prompt.ts';
import { checkConnection, createServerLog, isServing, isWaitInStatus, SCOPE, type ShowUntil } from './server-log.ts';
import { joinServer, type SimulatedPlayer } from './simulated-player.ts';

const MANIFEST = 'examples/first-canary/gamedeployment.yaml';
const KEY = { kind: 'gamedeployment', ...SCOPE, name: 'arena' };
const TARGET = `gd/${KEY.name}`;
const NEW_IMAGE = 'example/arena:2';

interface Match {
  server: string;
  player: SimulatedPlayer;
}

/** @throws Error if the player is cut off. */
export async function runFirstCanaryDemo(operator: DemoOperator, isUnattended: boolean): Promise<void> {
  let match: Match | undefined;
  // Joining before Holdfast's first query saves the 10 s until its second.
  const joinFirstServer: StartListener = async ({ metadata }, port) => {
    match ??= { server: metadata.name, player: await joinServer(port) };
  };
  const run = async (): Promise<void> => {
    const runCommand = createCommandRunner(operator.stack);
    await runCommand('kubectl', 'apply', '-f', await prepareManifest(operator.stack));
    await runCommand('kubectl', 'wait', TARGET, '--for=condition=Ready', '--timeout=5m');
    if (match === undefined) throw new Error(`${TARGET} has no server`);
    await updateServers(operator, match, isUnattended);
  };
  await withSimulatedNode(operator, run, joinFirstServer);
}

/** The servers listen on this machine, where a game or another demo may have the example's ports. */
async function prepareManifest({ dir }: Devstack): Promise<string> {
  const manifest = parseDocument(readFileSync(join(ROOT, MANIFEST), 'utf8'));
  const pathOf = (bound: string) => ['spec', 'hostPorts', 0, bound];
  const [from, to] = [Number(manifest.getIn(pathOf('from'))), Number(manifest.getIn(pathOf('to')))];
  const freeFrom = await findFreeRange(from, to - from + 1);
  if (freeFrom === from) return MANIFEST;
  manifest.setIn(pathOf('from'), freeFrom);
  manifest.setIn(pathOf('to'), freeFrom + to - from);
  const path = join(dir, 'gamedeployment.yaml');
  writeFileSync(path, String(manifest));
  return path;
}

const hasAnswered = (pod: Pod): boolean => playerStateOf(pod) !== 'starting';
const isUpdated = (pod: Pod): boolean => isServing(pod, NEW_IMAGE) && hasAnswered(pod);

async function updateServers(operator: DemoOperator, { server, player }: Match, isUnattended: boolean): Promise<void> {
  const { stack, dashboard } = operator;
  console.log(`\nA player has joined ${server}. Holdfast asks each server for its players:`);
  const showUntil = createServerLog(operator, player);
  await showUntil('the count of the player', (all) => all.some((pod) => playerStateOf(pod) === 'occupied'));
  await runHoldfast(stack, ['set', 'image', TARGET, `game=${NEW_IMAGE}`]);
  await offerResume(operator, showUntil, isUnattended);

  // A user can also abort the rollout, or pause it again.
  const hasEnded = async (): Promise<boolean> => (await findOutcome(operator)) !== undefined;
  const waitsOrHasEnded = async (all: Pod[]): Promise<boolean> =>
    (all.filter(isUpdated).length === all.length - 1 && (await isWaitInStatus(operator, KEY.name))) || hasEnded();
  await showUntil('the update of the empty servers', waitsOrHasEnded, RESUME_TIMEOUT_MS);
  if (!(await hasEnded())) {
    await runHoldfast(stack, ['get', TARGET]);
    console.log(`\nThe empty servers are updated, and ${server} waits for its player.`);
    if (!isUnattended) await waitForEnter(dashboard, 'make the player leave');
    checkConnection(player);
    player.leave();
    console.log('\nThe player has left, and was never cut off.');
    await showUntil('the end of the rollout', hasEnded, RESUME_TIMEOUT_MS);
  }
  await showUntil('the start of the last server', (all) => all.every(hasAnswered));
  const outcome = await findOutcome(operator);
  await runHoldfast(stack, ['audit', TARGET]);
  if (isUnattended && outcome !== 'Completed') throw new Error(`the rollout ended as ${outcome}`);
  console.log(`\nThe rollout ended as ${outcome}.\n${formatHistoryLine(stack.env, rolloutId(KEY))}`);
}

/** The workflow of an aborted rollout stays open, for a retry. */
async function findOutcome({ cluster, temporal }: DemoOperator): Promise<RolloutResult['outcome'] | undefined> {
  const { status } = await cluster.get(gameDeployments, KEY);
  if (status?.conditions?.some(({ reason }) => reason === 'RolloutAborted')) return 'Aborted';
  const rollout = temporal.workflow.getHandle(rolloutId(KEY));
  const isOpen = (await rollout.describe()).status.name === 'RUNNING';
  return isOpen ? undefined : (await readResult<RolloutResult>(rollout)).outcome;
}

async function offerResume(operator: DemoOperator, showUntil: ShowUntil, isUnattended: boolean): Promise<void> {
  const { stack, dashboard, cluster } = operator;
  const readStatus = async () => (await cluster.get(gameDeployments, KEY)).status;
  const isPaused = async (): Promise<boolean> =>
    (await readStatus())?.conditions?.some(({ type, status }) => type === 'Paused' && status === 'True') ?? false;
  await showUntil('the pause of the canary', async (all) => all.some(isUpdated) && isPaused());
  console.log('\nOne empty server runs the new version, and the rollout waits for approval.');
  const paused = { ...KEY, binding: { revision: (await readStatus())?.updateRevision, step: 1 } };
  if (isUnattended) await createCommandRunner(stack)('temporal', ...buildResumeSignalArgs(paused, 'demo'));
  else console.log(`\n${formatResumePrompt(stack, dashboard, paused, process.env)}\n`);
}
