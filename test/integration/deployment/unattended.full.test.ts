/** The annotation form while Holdfast, Temporal or the admission policy is absent. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { PAUSE, STEPS, startCanary, testCrash } from './canaries.ts';
import { observe, useDeployments } from './fixture.ts';

const POLICY = 'holdfast-replica-sets';

describe('the annotation form', () => {
  const cluster = useDeployments('opt-in', { controller: ['--outage-after-seconds=5'] });
  const start = (name: string, rollout: object = { steps: STEPS }, spec = {}) =>
    startCanary(cluster, name, rollout, { replicas: 5, ...spec });

  /** Counts every request for Deployments and ReplicaSets except watches, whoever sent it. */
  async function countRequests() {
    const lines = (await cluster.kubectl('get', '--raw=/metrics')).split('\n');
    return lines
      .filter((line) => /^apiserver_request_total{.*group="apps"/.test(line) && !line.includes('verb="WATCH"'))
      .reduce((total, line) => total + Number(line.split(' ').at(-1)), 0);
  }

  /** The API server takes a moment to apply a changed policy. */
  const isNativeRefused = (set: string, expected: boolean) =>
    eventually(
      'the policy is loaded',
      () =>
        cluster
          .kubectl(
            'patch',
            `replicaset/${set}`,
            '--patch={"spec":{"replicas":99}}',
            '--dry-run=server',
            '--as=system:serviceaccount:kube-system:deployment-controller',
            '--as-group=system:masters',
          )
          .then(
            () => false,
            () => true,
          ),
      { until: (isRefused) => isRefused === expected },
    );

  test('a paused canary causes no steady stream of requests, and misses no deadline', async () => {
    // The absence of requests can only be measured over a period.
    const watchFor = (seconds: number) =>
      cluster.kubectl('get', `--raw=/api/v1/namespaces/default/limitranges?watch=1&timeoutSeconds=${seconds}`);
    const app = await start('quiet', { steps: STEPS }, { progressDeadlineSeconds: 8 });
    await app.hasCondition(...PAUSE);
    const { resourceVersion } = (await app.read()).metadata;
    const countDuring = async (seconds: number) => {
      const before = await countRequests();
      await watchFor(seconds);
      return (await countRequests()) - before;
    };
    // The native controller retries a refused write 15 times, at doubling intervals.
    await eventually('there is no request for 30 seconds', () => countDuring(30), {
      until: (count) => count === 0,
    });
    expect((await app.read()).metadata.resourceVersion).toBe(resourceVersion);
    await app.hasKstatus('InProgress');
  });

  test('without Holdfast, a first install and scaling work, and no new revision starts', async () => {
    const [rested, aborted] = [await start('rested', {}), await start('aborted')];
    await rested.isDone();
    await aborted.hasCondition(...PAUSE);
    await cluster.holdfast('abort', 'deployment/aborted');
    await aborted.hasPods('web:1=5/5');
    await cluster.controller.stop();

    const first = observe(cluster.cluster, 'first');
    await cluster.apply(aDeployment('first', 'web:1', { replicas: 5 }, { steps: STEPS }));
    await first.hasPods('web:1=5/5');
    await first.hasKstatus('Current');
    for (const replicas of [8, 0, 1]) {
      await Promise.all([first, rested].map((app) => app.patch({ spec: { replicas } })));
      await first.hasPods(replicas ? `web:1=${replicas}/${replicas}` : '');
      await rested.hasPods(replicas ? `web:2=${replicas}/${replicas}` : '');
    }
    await rested.hasKstatus('Current');
    await aborted.patch({ spec: { replicas: 7 } });
    await aborted.hasPods('web:1=7/7');
    await cluster.setImage('deployment/first', 'web:2');
    expect((await first.hasCondition('Progressing', 'ReplicaSetCreateError')).message).toContain('This is expected');
    const optOut = () => cluster.kubectl('annotate', 'deployment/first', 'holdfast.dev/canary-');
    await expect(optOut()).rejects.toThrow('cannot be removed');
    await first.patch({ spec: { replicas: 10 } });
    await first.hasPods('web:1=10/10');
    await expect(optOut()).rejects.toThrow('cannot be removed');
    await first.hasKstatus('InProgress');

    await cluster.controller.start();
    await first.hasPods('web:1=8/8 web:2=2/2');
    await first.hasCondition(...PAUSE);
  });

  test('without Temporal, a paused canary is scaled out with stable pods', async () => {
    const app = await start('outage');
    await app.hasCondition(...PAUSE);
    const temporal = cluster.stack.process('temporal');
    await temporal.kill();
    await app.patch({ spec: { replicas: 10 } });
    await app.hasPods('web:1=9/9 web:2=1/1');
    await temporal.start();
    await app.hasPods('web:1=8/8 web:2=2/2');
  });

  test('opts out without a controller, by the commands of the guide', async () => {
    const app = await start('orphan');
    await app.hasCondition(...PAUSE);
    await cluster.holdfast('abort', 'deployment/orphan');
    await app.hasPods('web:1=5/5');
    await cluster.controller.stop();
    await cluster.holdfast('rollback', 'deployment/orphan');
    await cluster.kubectl('annotate', 'deployment/orphan', 'holdfast.dev/canary-', '--field-manager=holdfast-opt-out');
    await cluster.kubectl('label', 'replicasets', '--selector=app=orphan', 'holdfast.dev/held-');
    const conditions = ['RolloutState', 'Paused', 'Stalled'].map((type) => ({ type, $patch: 'delete' }));
    await cluster.kubectl(
      'patch',
      'deployment/orphan',
      '--subresource=status',
      `--patch=${JSON.stringify({ status: { conditions } })}`,
    );
    await app.hasKstatus('Current');
    await app.hasPods('web:1=5/5');
    await cluster.setImage('deployment/orphan', 'web:3');
    await app.hasPods('web:3=5/5');
    await cluster.controller.start();
  });

  testCrash(cluster);

  test('reports a native controller that the policy does not match, and holds the next rollout once it does', async () => {
    const app = await start('bypassed', {});
    await app.isDone();
    const { name } = (await app.isHeld()).metadata;
    await cluster.holdfast('install', '--deployments=opt-in', '--native-controller-users=someone,else');
    await isNativeRefused(name, false);
    await cluster.apply(app.manifest('web:3', { steps: STEPS }));
    expect(await app.hasEvent('PolicyBypassed')).toMatchObject({
      type: 'Warning',
      message: expect.stringContaining('deployments.nativeControllerUsers'),
    });
    await app.hasPods('web:3=5/5');
    await app.isDone();
    await cluster.holdfast('install', '--deployments=opt-in');
    await isNativeRefused(name, true);
    await cluster.setImage('deployment/bypassed', 'web:4');
    await app.hasPods('web:3=4/4 web:4=1/1');
  });

  test('reports a missing policy', async () => {
    const app = await start('unguarded', {});
    await app.isDone();
    await cluster.kubectl('delete', 'validatingadmissionpolicybinding', POLICY);
    expect((await app.hasCondition('Stalled', 'AdmissionPolicyMissing')).message).toContain(POLICY);
    await cluster.setImage('deployment/unguarded', 'web:3');
    await app.hasPods('web:3=5/5');
    await cluster.holdfast('install', '--deployments=opt-in');
    await app.isDone();
    await eventually(
      'the label has moved',
      async () => (await app.sets()).at(-1)?.metadata.labels?.['holdfast.dev/held'] === 'stable',
    );
  });
});
