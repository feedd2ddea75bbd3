/** The demo scenario: deploy a lobby, change its image, and let the user (or `--yes`) resume the canary. */
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { RolloutOverview } from '../../client/rollout/overview.ts';
import type { RolloutResult } from '../../core/rollout/types.ts';
import { gameDeployments } from '../../kubernetes/resource-types.ts';
import { type DemoEnvironment, type DemoOperator, withDemoEnvironment } from './environment.ts';
import { type WatchOptions, watchRollout } from './live-view.ts';
import { buildResumeSignalArgs, formatResumePrompt, RESUME_TIMEOUT_MS } from './resume-prompt.ts';
import { formatDemoSummary } from './summary.ts';

const EXAMPLE = join(dirname(dirname(import.meta.dirname)), 'examples', 'lobby');
const STEP_TIMEOUT_MS = 300_000;

/** @throws Error if the rollout does not complete. */
export const runLobbyDemo = (operator: DemoOperator, autoResume: boolean): Promise<void> =>
  withDemoEnvironment(operator, (demo) => runScenario(demo, autoResume));

async function runScenario(demo: DemoEnvironment, autoResume: boolean): Promise<void> {
  await deployLobby(demo);
  await changeImage(demo);
  await resumeRollout(demo, autoResume);
  const result = await waitForResult(demo, autoResume ? STEP_TIMEOUT_MS : RESUME_TIMEOUT_MS);
  console.log(`\n${formatDemoSummary(result)}\n`);
  if (result.outcome !== 'Completed') throw new Error(`the rollout ended as ${result.outcome}, not as Completed`);
}

async function deployLobby(demo: DemoEnvironment): Promise<void> {
  const hooks = await readFile(join(EXAMPLE, 'hooktemplates.yaml'), 'utf8');
  const path = join(demo.stack.dir, 'hooktemplates.yaml');
  await writeFile(path, hooks.replaceAll('lobby-admin.example:8080', demo.admin.address));
  await demo.runCommand('kubectl', 'apply', '-f', path, '-f', 'examples/lobby/gamedeployment.yaml');
  await watchRollout(demo, isReady, { what: 'readiness of the lobby', timeoutMs: STEP_TIMEOUT_MS });
  await demo.runCommand('kubectl', 'get', 'gamedeployment', 'lobby');
}

async function changeImage(demo: DemoEnvironment): Promise<void> {
  const path = '/spec/template/spec/containers/0/image';
  const patch = JSON.stringify([{ op: 'replace', path, value: 'example/lobby:2' }]);
  await demo.runCommand('kubectl', 'patch', 'gamedeployment', 'lobby', '--type=json', '-p', patch);
  const options = { what: 'the canary pause', timeoutMs: STEP_TIMEOUT_MS };
  await watchRollout(demo, isAtManualPause, options);
}

async function resumeRollout(demo: DemoEnvironment, autoResume: boolean): Promise<void> {
  const { stack, dashboard, cluster } = demo;
  const { status } = await cluster.get(gameDeployments, demo.workload);
  const workload = { ...demo.workload, binding: { revision: status?.updateRevision, step: 1 } };
  if (autoResume) {
    await demo.runCommand('temporal', ...buildResumeSignalArgs(workload, 'demo'));
    return;
  }
  const footer = formatResumePrompt(stack, dashboard, workload, process.env);
  if (!process.stdout.isTTY) console.log(`\n${footer}\n`);
  const options: WatchOptions = { what: 'the resume command', timeoutMs: RESUME_TIMEOUT_MS, footer };
  await watchRollout(demo, (data) => !isAtManualPause(data), options);
}

/** A user can pause the rollout again, or abort it. */
async function waitForResult(demo: DemoEnvironment, timeoutMs: number): Promise<RolloutResult> {
  const isFinished = (data: RolloutOverview) =>
    data.rollout.from === 'result' && (data.rollout.result.outcome !== 'Completed' || isReady(data));
  const { rollout } = await watchRollout(demo, isFinished, { what: 'the end of the rollout', timeoutMs });
  await demo.runCommand('kubectl', 'get', 'gamedeployment', 'lobby');
  if (rollout.from !== 'result') throw new Error('the rollout has no result');
  return rollout.result;
}

function isReady({ workload: { metadata, status } }: RolloutOverview): boolean {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  return status?.observedGeneration === metadata.generation && ready?.status === 'True';
}

function isAtManualPause({ rollout }: RolloutOverview): boolean {
  if (rollout.from !== 'run') return false;
  const { pause, stepIndex } = rollout.report.view;
  return pause !== undefined && pause.endsAtMs === undefined && stepIndex === 1;
}
