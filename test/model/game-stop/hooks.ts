/** Measures HookRuns against the world, with the product's schedule and limits. */

import { measuredRun } from '../../../activities/hooks/measure-run.ts';
import { measurePlayers } from '../../../activities/hooks/providers/players.ts';
import { type ProviderContext, ProviderError } from '../../../activities/hooks/providers/types.ts';
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { findMetricResult } from '../../../core/hooks/find-result.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { getLifecycleHookType } from '../../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { addMeasurement, beginRun, settleRun } from '../../../core/hooks/run-status.ts';
import { deadlineMs, planMeasurements } from '../../../core/hooks/schedule.ts';
import { hasGivenUp as isGivenUp } from '../../../core/players/wait.ts';
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { getMarkedHookRunNames } from '../../../core/pods/marks.ts';
import { getReadinessGateState } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Metric } from '../../../crds/metric.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { actualStatusOf } from './containers.ts';
import { BLOCKING_MS } from './hook-steps.ts';
import type { World } from './world.ts';

export const hookKeyOf = (run: HookRun) =>
  `${isRemovalRun(run) ? run.metadata.name : 'workload'}/${getLifecycleHookType(run)}`;

async function countPlayers(context: ProviderContext) {
  try {
    const result = await measurePlayers({}, context);
    if ('value' in result)
      return { phase: result.value === 0 ? 'Successful' : 'Failed', value: JSON.stringify(result.value) } as const;
    return { phase: 'Successful', value: 'displayValue' in result ? result.displayValue : undefined } as const;
  } catch (error) {
    if (error instanceof ProviderError) return { phase: 'Error' } as const;
    throw error;
  }
}

function act(world: World, pod: Pod, { name }: Metric) {
  if (!world.listens(pod)) return { phase: 'Error' } as const;
  if (world.has('hookFailure', pod)) return { phase: 'Failed' } as const;
  world.serverOf(pod).hasHookActed = true;
  if (name === 'kick') world.serverOf(pod).players = [];
  return { phase: 'Successful' } as const;
}

/** Begins the step if it is not under way. Returns its result once it has had its time. */
function takeStep(world: World, run: HookRun, pod: Pod, metric: Metric) {
  const { draw, api, stepRandom } = world;
  if (draw.steps === 'instant') return act(world, pod, metric);
  const [{ steps }, { name }] = [world.serverOf(pod), metric];
  const key = `${run.metadata.uid}/${name}`;
  const known = steps.get(key);
  if (known !== undefined) {
    if (api.nowMs < known.endsAtMs) return undefined;
    steps.delete(key);
    return known.isTimedOut ? ({ phase: 'Error' } as const) : act(world, pod, metric);
  }
  const isBlocking = draw.steps === 'blocking' && name === 'save' && world.blocksInSave();
  const doneAtMs = api.nowMs + (isBlocking ? BLOCKING_MS : 2_000 * (1 + stepRandom.below(2)));
  const lastMs = deadlineMs(run.spec, Date.parse(run.status?.startedAt ?? '') || api.nowMs) - 2_000;
  const process = world.listens(pod) ? actualStatusOf(pod, 'game')?.containerID : undefined;
  steps.set(key, { run, endsAtMs: Math.min(doneAtMs, lastMs), process, isBlocking, isTimedOut: lastMs < doneAtMs });
  world.log(`${run.metadata.name}: ${name} begins${isBlocking ? ', and blocks the game' : ''}`);
  if (new Set(world.listSteps(pod).map((step) => step.run.metadata.uid)).size > 1) world.onSecondHook(pod);
  return undefined;
}

/** The save at the limit is the last, although the workload's own wait still finds players. */
const isDrainAtLimit = (world: World, pod: Pod) =>
  world.api
    .list<HookRun>('HookRun')
    .filter((run) => isRemovalRun(run) && run.metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid)
    .some(isGivenUp);

export async function advanceRun(
  world: World,
  run: HookRun,
  pod: Pod,
  workload: GameWorkload,
  ports: object,
): Promise<void> {
  const { nowMs } = world.api;
  const server = world.serverOf(pod);
  const key = hookKeyOf(run);
  let status = settleRun(run.spec, run.status ?? beginRun(undefined, nowMs), nowMs);
  for (const metric of planMeasurements(run.spec, status, nowMs).due) {
    const args = new Map([['PodName', pod.metadata.name]]);
    const context = {
      ports,
      run: measuredRun(run),
      args,
      metricName: metric.name,
      signal: new AbortController().signal,
    };
    const result = metric.provider.players
      ? await countPlayers(context as unknown as ProviderContext)
      : takeStep(world, run, pod, metric);
    if (result === undefined) continue;
    status = addMeasurement(status, metric, { ...result, startedAt: iso(nowMs), finishedAt: iso(nowMs) });
    world.log(`${run.metadata.name}: ${metric.name} is ${result.phase}`);
    if (!isWaitRun(run))
      server.attempts.set(key, {
        hasErred: result.phase === 'Error',
        hasFailed: result.phase === 'Failed' && !metric.provider.players,
        createdAtMs: Date.parse(run.metadata.creationTimestamp!),
      });
    if (metric.name === 'save' && result.phase === 'Successful') server.isHookSettled = true;
    if (metric.provider.players && result.phase === 'Failed' && !imagePatchOf(pod)?.mayCutOff)
      server.isHookSettled = false;
    const hasGivenUp = result.phase !== 'Successful' && findMetricResult(status, metric.name)?.phase === 'Successful';
    if (hasGivenUp) server.isWaived = true;
    if (server.outdatedRuns.has(run.metadata.uid)) continue;
    // An update in its grace period keeps its result if the run of a newer one is canceled.
    const keepsResult = !workload.spec.players && getReadinessGateState(pod) === 'closed' && server.hooks.has(key);
    // A run whose deletion was lost goes on, and cannot undo the save of its successor.
    const isLeftOver = !isRemovalRun(run) && !getMarkedHookRunNames(pod).includes(run.metadata.name);
    if ((keepsResult || (isLeftOver && server.hooks.has(key))) && server.hooks.get(key) !== 'started') continue;
    if (!metric.provider.players)
      server.hooks.set(key, metric.name === 'save' && result.phase === 'Successful' ? 'done' : 'started');
    // People have played since the save.
    else if (result.phase === 'Failed' && server.hooks.get(key) === 'done' && !isDrainAtLimit(world, pod))
      server.hooks.set(key, 'started');
  }
  // An outage has outlasted the run's deadline, so its request got no answer.
  if (
    status.phase === 'Error' &&
    run.spec.metrics.some(({ name }) => server.steps.delete(`${run.metadata.uid}/${name}`))
  ) {
    server.attempts.set(key, {
      hasErred: true,
      hasFailed: false,
      createdAtMs: Date.parse(run.metadata.creationTimestamp!),
    });
    if (!server.hooks.has(key)) server.hooks.set(key, 'started');
  }
  const attempt = server.attempts.get(key);
  if (attempt && run.spec.terminate && !isWaitRun(run)) attempt.hasFailed = true;
  status = settleRun(run.spec, status, nowMs);
  const isAfterForce = !isWaitRun(run) && server.runsBeforeForce?.has(run.metadata.uid) === false;
  const hasErred = status.metricResults?.some(({ measurements }) => measurements?.at(-1)?.phase === 'Error');
  if (isAfterForce && (isTerminal(status.phase) || hasErred)) server.lastAttemptAtMs = nowMs;
  world.api.update({ ...run, status });
}
