/** The canary tests, which both modes must pass. */

import { expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, RECREATE } from '../../support/fixtures/deployments.ts';
import type { OperatorFixture } from '../../support/operator.ts';
import type { SharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { planAll } from '../plan/fixture.ts';
import { observe } from './fixture.ts';

export const STEPS = [{ partition: '80%' }, { pause: {} }];
export const PAUSE = ['Paused', 'PausedByCanaryPauseStep'] as const;

/** Rolls out web:1, then applies web:2. */
export async function startCanary(cluster: SharedOperator, name: string, rollout: object | string, spec = {}) {
  const manifest = (image: string, annotation = rollout) => aDeployment(name, image, spec, annotation);
  const app = observe(cluster.cluster, name, cluster.namespace);
  await cluster.apply(manifest('web:1', {}));
  await app.isDone();
  const readBudget = await app.trackBudget();
  await cluster.apply(manifest('web:2'));
  return { ...app, manifest, readBudget };
}

type Start = (name: string, rollout: object | string, spec?: object) => ReturnType<typeof startCanary>;

export function testCanaries(cluster: SharedOperator) {
  const start: Start = (name, rollout, spec) => startCanary(cluster, name, rollout, spec);
  testCommands(cluster, start);
  testFailures(cluster, start);
  testKeptSteps(cluster, start);
  testCrashedPod(cluster, start);
}

function testCrashedPod(cluster: SharedOperator, start: Start) {
  test.concurrent('pauses for a crash whose pod never was unready, and is removed at once', async () => {
    const app = await start('crashed', { steps: [{ canaryReplicas: 1 }, { pause: {} }] }, { replicas: 2 });
    await app.hasCondition(...PAUSE);
    const revision = (await app.sets()).at(-1)!.metadata.name;
    const name = (await app.podNames()).find((each) => each.startsWith(revision))!;
    const value = { terminated: { exitCode: 1, finishedAt: new Date(Date.now() + 1000).toISOString() } };
    const patch = JSON.stringify([{ op: 'add', path: '/status/containerStatuses/0/lastState', value }]);
    await cluster.kubectl('patch', 'pod', name, '--subresource=status', '--type=json', '-p', patch);
    await cluster.kubectl('delete', 'pod', name, '--force');
    const { message } = await app.hasCondition('Paused', 'PausedByStepBasedHook');
    expect(message).toContain(`of pod ${name} crashed with exit code 1`);
  });
}

function testKeptSteps(cluster: SharedOperator, start: Start) {
  test.concurrent('refuses to lose the annotation or to switch to Recreate until the rollout has ended', async () => {
    const app = await start('kept', { steps: STEPS }, { replicas: 2 });
    const plain = (image: string) => aDeployment('kept', image, { replicas: 2 });
    const recreate = { spec: { strategy: { type: 'Recreate', rollingUpdate: null } } };
    await app.hasCondition(...PAUSE);
    await expect(cluster.exec('kubectl', ['replace', '-f', '-'], plain('web:2'))).rejects.toThrow('cannot be removed');
    await expect(app.patch(recreate)).rejects.toThrow('cannot be Recreate');
    const { objects } = await planAll(cluster, { ...plain('web:2'), metadata: { name: 'kept' } });
    expect(objects[0]?.error).toContain('cannot be removed');
    if (!IS_FULL) return;

    await expect(cluster.apply(aDeployment('new', 'web:1', RECREATE, {}))).rejects.toThrow('cannot be Recreate');
    await cluster.holdfast('abort', 'deployment/kept');
    await app.hasPods('web:1=2/2');
    for (const image of ['web:2', 'web:3'])
      await expect(cluster.apply(plain(image))).rejects.toThrow('cannot be removed');
    await cluster.kubectl('rollout', 'undo', 'deployment/kept');
    await cluster.holdfast('status', 'deployment/kept');
    await cluster.apply(plain('web:1'));
    await app.patch(recreate);
    await app.hasPods('web:1=2/2');
    const optIn = cluster.kubectl('annotate', 'deployment/kept', 'holdfast.dev/canary={}');
    await expect(optIn).rejects.toThrow('cannot be Recreate');
  });

  if (IS_FULL)
    test.concurrent('lets a Deployment with an open rollout be deleted and finalized', async () => {
      const app = await start('finalized', { steps: STEPS }, { replicas: 2 });
      await app.hasCondition(...PAUSE);
      await app.patch({ metadata: { finalizers: ['example.com/keep'] } });
      await cluster.kubectl('delete', 'deployment/finalized', '--wait=false');
      await app.patch({ metadata: { finalizers: null, annotations: null } });
      await expect(cluster.kubectl('get', 'deployment/finalized')).rejects.toThrow('NotFound');
    });
}

function testCommands(cluster: SharedOperator, start: Start) {
  test.concurrent('aborts from the last step, retries, and rolls back with the CLI', async () => {
    const app = await start('abort', { steps: [{ partition: 0, pause: {} }] }, { replicas: 4 });
    await app.hasCondition(...PAUSE);
    expect(await cluster.holdfast('get', 'deploy/abort')).toMatch(
      /partition 0 \(pods left old\), pause +paused[\s\S]*holdfast resume deployment\/abort/,
    );
    await cluster.holdfast('abort', 'deployment/abort');
    await app.hasPods('web:1=4/4');
    await app.hasCondition('Stalled', 'RolloutAborted');
    await cluster.holdfast('retry', 'deployment/abort');
    await app.hasCondition(...PAUSE);
    expect(await cluster.holdfast('rollback', 'deployment/abort')).toContain('This is the stable revision');
    await app.hasPods('web:1=4/4');
    await app.isDone();
    expect(await app.readBudget()).toEqual({ maxTotal: 5, minAvailable: 3 });
    expect(await cluster.holdfast('history', 'deployment/abort')).toMatch(
      /\n2 .*\n3 +abort-\w+ +\w+ +4 +4 +stable, update/,
    );
  });

  if (IS_FULL)
    test.concurrent('restart and set image start canaries, and status follows each outcome', async () => {
      const app = await start('daily', { steps: [{ partition: 1, pause: {} }] }, { replicas: 2 });
      const statusAfter = async (...command: string[]) => {
        await cluster.holdfast(...command);
        return await cluster.holdfast('status', 'deploy/daily', '--timeout=10m').catch(String);
      };
      await app.hasCondition(...PAUSE);
      expect(await statusAfter('abort', 'deploy/daily')).toContain('has failed (RolloutAborted)');
      expect(await statusAfter('set', 'image', 'deploy/daily', 'web=web:3')).toContain('is paused');
      expect(await statusAfter('resume', 'deploy/daily')).toContain('is complete');
      const before = await app.podNames();
      expect(await statusAfter('restart', 'deploy/daily')).toContain('is paused');
      expect(await statusAfter('resume', 'deploy/daily')).toContain('is complete');
      await app.hasPods('web:3=2/2');
      expect(await app.podNames()).not.toEqual(expect.arrayContaining(before));
    });

  if (IS_FULL)
    test.concurrent('pauses at a failed hook, and continues when it passes', async () => {
      const template = (phase: string) => ({
        apiVersion: 'tkex.tencent.com/v1alpha1',
        kind: 'HookTemplate',
        metadata: { name: 'check' },
        spec: {
          metrics: [
            {
              name: 'phase',
              provider: { kubernetes: { function: 'get', fields: [{ path: 'status.phase', value: phase }] } },
            },
          ],
          args: [
            { name: 'PodName', value: 'judged' },
            { name: 'PodNamespace', value: cluster.namespace },
          ],
        },
      });
      await cluster.kubectl('run', 'judged', '--image=web:1');
      await cluster.waitFor('pod/judged', 'Ready');
      await cluster.apply(template('Failed'));
      const app = await start('hook', { steps: [{ partition: 1, hook: { templateName: 'check' } }] }, { replicas: 2 });
      await app.hasCondition('Stalled', 'HookFailed');
      await app.hasPods('web:1=1/1 web:2=1/1');
      await cluster.apply(template('Running'));
      await cluster.holdfast('retry', 'deployment/hook');
      await app.isDone();
      expect(
        (await cluster.get('hookruns', `--selector=workload-revision=${(await app.sets())[1]!.metadata.name}`)).items,
      ).toMatchObject([{ status: { phase: 'Failed' } }, { status: { phase: 'Successful' } }]);
    });
}

function testFailures(cluster: SharedOperator, start: Start) {
  if (IS_FULL)
    test.concurrent('names a malformed step, and still scales', async () => {
      const app = await start('malformed', 'steps:\n- partition: half', { replicas: 2 });
      const message = expect.stringContaining('steps[0].partition');
      expect(await app.hasEvent('InvalidCanaryAnnotation')).toMatchObject({ type: 'Warning', message });
      await cluster.kubectl('scale', 'deployment/malformed', '--replicas=3');
      await app.hasPods('web:1=3/3');
      expect(await app.sets()).toHaveLength(1);
      await cluster.apply(app.manifest('web:2', {}));
      await app.hasPods('web:2=2/2');
    });

  if (IS_FULL)
    test.concurrent('ends the rollout of a deleted Deployment', async () => {
      const app = await start('deleted', { steps: STEPS }, { replicas: 1 });
      await app.hasCondition(...PAUSE);
      await cluster.kubectl('delete', 'deployment/deleted');
      expect(
        await readResult(cluster.temporal.workflow.getHandle(`deployment/${cluster.namespace}/deleted/rollout`)),
      ).toMatchObject({
        outcome: 'Superseded',
      });
    });

  if (IS_FULL)
    test.concurrent('restarts a terminated rollout at its pause, and resumes by annotation', async () => {
      const app = await start('lost', { steps: STEPS }, { replicas: 5 });
      await app.hasCondition(...PAUSE);
      const handle = cluster.temporal.workflow.getHandle(`deployment/${cluster.namespace}/lost/rollout`);
      await handle.terminate();
      await eventually('the rollout runs again', async () => (await handle.describe()).status.name === 'RUNNING');
      await app.hasPods('web:1=4/4 web:2=1/1');
      await cluster.kubectl(
        'annotate',
        'deployment/lost',
        `holdfast.dev/resume=${(await app.sets())[1]!.metadata.name}/1`,
      );
      await app.isDone();
    });
}

export function testCrash(cluster: OperatorFixture) {
  test('survives kill -9 and scaling during a pause, within its budget', async () => {
    const app = await startCanary(
      cluster,
      'killed',
      { steps: [...STEPS, { partition: '50%' }], maxSurge: 2, maxUnavailable: 1 },
      { minReadySeconds: 1 },
    );
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=8/8 web:2=2/2');
    expect(await app.readBudget()).toEqual({ maxTotal: 12, minAvailable: 9 });
    const canaries = await app.podNames();
    await cluster.controller.kill();
    await cluster.kubectl('scale', 'deployment/killed', '--replicas=20');
    await cluster.controller.start();
    await app.hasPods('web:1=16/16 web:2=4/4');
    expect(await app.podNames()).toEqual(expect.arrayContaining(canaries));
    await cluster.kubectl('scale', 'deployment/killed', '--replicas=10');
    await app.hasPods('web:1=8/8 web:2=2/2');
    const readBudget = await app.trackBudget();
    await cluster.exec('temporal', [
      'workflow',
      'signal',
      '-w',
      `deployment/${cluster.namespace}/killed/rollout`,
      '--name',
      'resume',
    ]);
    await eventually('pods move', async () => (await app.sets())[1]!.spec.replicas > 2);
    await cluster.controller.restart('SIGKILL');
    await cluster.kubectl('rollout', 'status', 'deployment/killed', '--timeout=10m');
    await app.hasPods('web:2=10/10');
    expect(await readBudget()).toEqual({ maxTotal: 12, minAvailable: 9 });
    const result = await cluster.temporal.workflow.getHandle(`deployment/${cluster.namespace}/killed/rollout`).result();
    expect(result).toMatchObject({
      outcome: 'Completed',
      steps: [{ outcome: 'done' }, { outcome: 'resumed' }, { outcome: 'done' }, { outcome: 'done' }],
    });
  });
}
