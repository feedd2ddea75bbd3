/**
 * A fleet with a pre-delete hook, and rollouts, on a small volume. `SOAK_MINUTES=30 SOAK_MIB=64` is the long form.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { claimPod, NO_FREE_POD_EXIT_CODE } from '../../../apps/client/claims/claim.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { hookTemplate } from '../game-deployment/manifests.ts';
import { ROOT } from '../vm-agent/small-storage.ts';
import { gameDeployment } from '../workers/installation.ts';
import { MIB, openTrial, pauseCanary } from './trial-temporal.ts';

const DURATION_MS = Number(process.env.SOAK_MINUTES ?? 3) * 60_000;
const SIZE_MIB = Number(process.env.SOAK_MIB ?? 16);
const MATCH_INTERVAL_MS = 750;
const ROLLOUT_INTERVAL_MS = 10_000;

describeWith([ROOT], 'the trial Temporal', () => {
  test('outlasts its volume', { timeout: DURATION_MS + 2 * HANG_LIMIT_MS }, async ({ onTestFinished }) => {
    const trial = await openTrial(SIZE_MIB);
    const { cluster, readMetric } = trial;
    const counts = { matches: 0, hooks: 0, rollouts: 0 };
    const game = createServer((_, response) => {
      counts.hooks += 1;
      response.setHeader('content-type', 'application/json').end('{"age": 0}');
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void game.close());
    await once(game, 'listening');
    await cluster.apply(hookTemplate('empty', `http://127.0.0.1:${(game.address() as AddressInfo).port}/`));
    const fleet = gameDeployment('match', 'game:1');
    const preDeleteUpdateStrategy = { hook: { templateName: 'empty' } };
    await cluster.apply({
      ...fleet,
      spec: { ...fleet.spec, fleet: { maxPods: 30, claimSeconds: 1 }, preDeleteUpdateStrategy },
    });
    await cluster.apply(gameDeployment('lobby', 'game:0', { maxUnavailable: 3 }));
    const expectCanaryAtItsStep = await pauseCanary(trial);
    const client = createKubernetesClient({ kubeconfigPath: trial.stack.env.KUBECONFIG });
    onTestFinished(() => client.close());

    const startMs = Date.now();
    // A slow machine needs longer to fill the volume.
    const hasGivenWay = async () => (await readMetric('holdfast_audit_reach_seconds')) < 86_400;
    const repeat = async (intervalMs: number, step: () => Promise<void>) => {
      while (Date.now() < startMs + DURATION_MS || !(await hasGivenWay()))
        await Promise.all([step(), delay(intervalMs)]);
    };
    const playMatch = async () => {
      try {
        await claimPod(client, fleet.metadata, `match-${counts.matches}`);
      } catch (error) {
        if ((error as { exitCode?: number }).exitCode === NO_FREE_POD_EXIT_CODE) return;
        throw error;
      }
      counts.matches += 1;
    };
    const rollOut = async () => {
      await cluster.setImage('gamedeployment/lobby', `game:${counts.rollouts + 1}`);
      await cluster.holdfast('status', 'gamedeployment/lobby', `--timeout=${HANG_LIMIT_MS / 1_000}`);
      counts.rollouts += 1;
    };
    const expectHealthy = async () => expect(await readMetric('holdfast_temporal_database_failing')).toBe(0);
    const recordThirds = async () => {
      for (const third of [1, 2, 3]) {
        await delay(startMs + (third * DURATION_MS) / 3 - Date.now());
        const figures = {
          heapMiB: (await readMetric('nodejs_heap_size_used_bytes')) / MIB,
          residentMiB: (await readMetric('process_resident_memory_bytes')) / MIB,
          ...(await trial.readDatabase()),
          auditMinutes: (await readMetric('holdfast_audit_reach_seconds')) / 60,
          ...counts,
        };
        console.log(
          `third ${third}:`,
          Object.entries(figures)
            .map(([name, value]) => `${name}=${+value.toFixed(1)}`)
            .join(' '),
        );
      }
    };
    await Promise.all([
      repeat(MATCH_INTERVAL_MS, playMatch),
      repeat(ROLLOUT_INTERVAL_MS, rollOut),
      repeat(5_000, expectHealthy),
      recordThirds(),
    ]);

    expect(counts.hooks).toBeGreaterThan(counts.matches / 2);
    expect(await readMetric('holdfast_temporal_up')).toBe(1);
    expect(trial.server.tail(Number.POSITIVE_INFINITY)).not.toContain('disk is full');
    expect(await cluster.kubectl('get', 'events', '--field-selector=reason=WorkflowHistoryLost', '--output=name')).toBe(
      '',
    );
    await expectCanaryAtItsStep();
  });
});
