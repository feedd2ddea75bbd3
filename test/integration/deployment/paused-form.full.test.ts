/** The deprecated paused form of `--deployments=opt-in`. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, PAUSED_FORM, rolling } from '../../support/fixtures/deployments.ts';
import { STEPS, startCanary, testCanaries, testCrash } from './canaries.ts';
import { observe, useDeployments } from './fixture.ts';

describe('the paused form', () => {
  const cluster = useDeployments('opt-in');

  test.concurrent('refuses to unpause, and hands a rollout back as a rolling update', async () => {
    const app = await startCanary(cluster, 'paused', 'leaving', { steps: STEPS }, { replicas: 5 });
    await app.hasPods('web:1=4/4 web:2=1/1');
    await expect(cluster.kubectl('rollout', 'resume', 'deployment/leaving')).rejects.toThrow(
      'unpausing it would recreate',
    );
    await expect(cluster.kubectl('annotate', 'deployment/leaving', 'holdfast.dev/canary-')).rejects.toThrow(
      'To opt out',
    );
    await expect(app.patch({ spec: { paused: false, ...rolling(1, 0) } })).rejects.toThrow('during a rollout');
    await app.patch({
      metadata: { annotations: { 'holdfast.dev/canary': null } },
      spec: { paused: false, ...rolling(1, 0) },
    });
    await app.isDone();
    expect((await app.readBudget()).minAvailable).toBeGreaterThanOrEqual(4);
    expect(await cluster.temporal.workflow.getHandle('deployment/default/leaving/rollout').result()).toMatchObject({
      outcome: 'Superseded',
    });
  });

  test.concurrent('takes over a running Deployment without a restart, and leaves it again', async () => {
    const app = observe(cluster.cluster, 'joining');
    await cluster.apply(aDeployment('joining', 'web:1', { replicas: 2 }));
    await app.isDone();
    const names = await app.podNames();
    await cluster.apply(aDeployment('joining', 'web:1', { replicas: 2, ...PAUSED_FORM }, { steps: STEPS }));
    await app.isDone();
    await cluster.apply(aDeployment('joining', 'web:1', { replicas: 2, ...PAUSED_FORM, paused: false }));
    await app.isDone();
    expect(await app.podNames()).toEqual(names);
  });

  testCanaries(cluster, 'paused');
  testCrash(cluster, 'paused');

  test('starts no rollout while the admission policy is missing', async () => {
    await cluster.kubectl('delete', 'validatingadmissionpolicybinding', 'holdfast-deployment-unpause');
    const metrics = `http://${cluster.controller.spec.args[cluster.controller.spec.args.indexOf('--listen') + 1]}/metrics`;
    await eventually('the controller notices', async () =>
      (await (await fetch(metrics)).text()).includes('\nholdfast_deployments_blocked 1'),
    );
    const app = observe(cluster.cluster, 'unguarded');
    await cluster.apply(aDeployment('unguarded', 'web:1', { replicas: 1, ...PAUSED_FORM }, {}));
    expect(await app.hasEvent('AdmissionPolicyMissing')).toMatchObject({ type: 'Warning' });
    expect(await app.sets()).toEqual([]);
    await cluster.holdfast('install', '--deployments=opt-in');
    await app.isDone();
  });
});
