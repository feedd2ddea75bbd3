/** Runs a canary from a BCS-style manifest and resumes it with the stock Temporal CLI. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf, restartsOf, uidsOf } from './game-namespace.ts';

const NAME = 'test-gamedeployment';

function readInput<T>(file: string): T {
  return parse(readFileSync(join(import.meta.dirname, 'inputs', file), 'utf8')) as T;
}

/** Reads the manifest, sets its name and image, and shortens its waits from minutes to seconds. */
function readWorkload(): GameDeployment {
  const workload = readInput<GameDeployment>('gamedeployment.yaml');
  const strategy = workload.spec.updateStrategy ?? {};
  for (const { pause } of strategy.canary?.steps ?? []) if (pause?.duration !== undefined) pause.duration = 3;
  if (strategy.inPlaceUpdateStrategy) strategy.inPlaceUpdateStrategy.gracePeriodSeconds = 1;
  workload.metadata.name = NAME;
  workload.spec.template.spec.containers[0]!.image = 'python:3.5';
  return workload;
}

function readTemplate(url: string): HookTemplate {
  const template = readInput<HookTemplate>('hooktemplate-web.yaml');
  for (const metric of template.spec.metrics) {
    metric.interval = '3s';
    if (metric.provider.web) metric.provider.web.url = url;
  }
  return template;
}

const isPausedAt = (index: number) => (workload: GameDeployment) =>
  workload.status?.currentStepIndex === index && (workload.status.pauseConditions?.length ?? 0) === 1;

export const bcsCanary: WorkloadScenarios = {
  'runs all steps after an image change, resumed with temporal workflow signal': async (fixture) => {
    const ns = await fixture.namespace('bcs');
    fixture.target.respond('/canary', () => ({ value: 10 }));
    const resume = (by: string) => ns.signal(ns.rolloutId(NAME), 'resume', { by, reason: 'looks good' });
    await ns.apply(readTemplate(`${fixture.target.origin}/canary`), readWorkload());
    const first = await ns.untilPods({ 'python:3.5': 5 });
    await ns.untilReady(NAME);

    await ns.setImage(NAME, 'python:3.6');
    await ns.until('it is paused at step 1', NAME, isPausedAt(1));
    const second = await ns.untilPods({ 'python:3.5': 3, 'python:3.6': 2 });
    expect(uidsOf(second)).toEqual(uidsOf(first));
    expect(second.map((pod) => `${imageOf(pod)} ${restartsOf(pod)}`).sort()).toEqual([
      ...['python:3.5 0', 'python:3.5 0', 'python:3.5 0'],
      ...['python:3.6 1', 'python:3.6 1'],
    ]);
    const table = await ns.kubectl('get', 'gamedeployment', NAME);
    expect(table.split('\n')[0]?.split(/\s+/).slice(0, 6)).toEqual([
      'NAME',
      'DESIRED',
      'UPDATED',
      'UPDATED_READY',
      'READY',
      'TOTAL',
    ]);
    expect(table.split('\n')[1]?.split(/\s+/).slice(0, 6)).toEqual([NAME, '5', '2', '2', '5', '5']);

    await resume('ana');
    await ns.untilPods({ 'python:3.5': 1, 'python:3.6': 4 });
    await ns.until('it is paused at step 5', NAME, isPausedAt(5));
    await ns.untilPods({ 'python:3.5': 1, 'python:3.6': 4 });

    await resume('bob');
    const last = await ns.untilPods({ 'python:3.6': 5 });
    expect(uidsOf(last)).toEqual(uidsOf(first));
    const { status } = await ns.untilReady(NAME);
    const result = await ns.rolloutResult(NAME);
    expect(result).toMatchObject({ outcome: 'Completed', toRevision: status?.updateRevision });
    expect(result.steps.map(({ step, outcome, by }) => [step, outcome, by])).toEqual([
      [0, 'done', undefined],
      [1, 'resumed', 'ana'],
      [2, 'done', undefined],
      [3, 'elapsed', undefined],
      [4, 'done', undefined],
      [5, 'resumed', 'bob'],
      [6, 'done', undefined],
    ]);
    for (const { startedAt, endedAt = '' } of result.steps) expect(startedAt <= endedAt).toBe(true);
    const run = (await ns.hookRuns()).find(({ metadata }) => metadata.labels?.['hookrun-type'] === 'canary-step');
    expect(run?.status).toMatchObject({ phase: 'Successful' });
    const measured = run?.status?.metricResults?.[0]?.measurements?.at(-1)?.finishedAt ?? '';
    expect(Date.parse(result.steps[4]?.endedAt ?? '')).toBeGreaterThanOrEqual(Date.parse(measured));
    expect(await ns.kubectl('get', 'hookrun', run?.metadata.name ?? '')).toMatch(
      /NAME\s+PHASE\s+METRIC\s+VALUE\s+NEXT\s+AGE\n\S+\s+Successful\s+\S+\s+10\s+\d+/,
    );
    const { metadata } = await ns.revision(status?.updateRevision ?? '');
    expect(JSON.parse(metadata.annotations?.['holdfast.dev/rollout'] ?? '{}')).toMatchObject({
      outcome: 'Completed',
    });
    expect(await ns.historyLength(ns.workloadId(NAME))).toBeLessThan(700);
    expect(await ns.historyLength(ns.rolloutId(NAME))).toBeLessThan(200);
  },
};
