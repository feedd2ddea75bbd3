/** Switches a cluster between the native controller and `--deployments=replace`, and runs without Temporal. */
import { describe, expect, test } from 'vitest';
import { events } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, rolling } from '../../support/fixtures/deployments.ts';
import { observe, setNativeController, useDeployments } from './fixture.ts';

describe('replace mode', () => {
  const cluster = useDeployments('replace', { withoutDeploymentController: false });
  const logCount = (text: string) => cluster.controller.tail(10_000).split(text).length - 1;
  const hasLogged = (text: string, times: number) =>
    eventually(`the controller logs "${text}"`, () => logCount(text) >= times);

  test('leaves a running native controller alone, takes over mid-rollout and hands back', async () => {
    await hasLogged('while the native controller is running', 1);
    const app = observe(cluster.cluster, 'web');
    // The rollout advances only when the test lowers minReadySeconds.
    const manifest = (image: string, minReadySeconds: number) =>
      aDeployment('web', image, { replicas: 6, minReadySeconds, ...rolling(2, 0) });
    await cluster.apply(manifest('web:1', 0));
    await app.isDone();
    await cluster.apply(manifest('web:2', 500));
    await app.hasPods('web:1=6/6 web:2=0/2');
    await expect(cluster.temporal.workflow.getHandle('deployment/default/web').describe()).rejects.toThrow('not found');

    await setNativeController(cluster, false);
    await app.hasCondition('RolloutState', 'Progressing');
    await cluster.apply(manifest('web:2', 0));
    await app.isDone();
    await cluster.apply(manifest('web:3', 500));
    await app.hasPods('web:2=6/6 web:3=0/2');

    await setNativeController(cluster, true);
    await app.patch({ metadata: { annotations: { note: 'switched' } } });
    await cluster.apply(manifest('web:3', 0));
    await app.hasPods('web:3=6/6');
    await hasLogged('while the native controller is running', 2);
    expect(await app.sets()).toHaveLength(3);
    const { items } = await cluster.cluster.list(events, { namespace: 'default', fieldSelector: 'reason=Scheduled' });
    expect(items).toHaveLength(18);
  });

  test('rolls out the bootstrap namespaces while Temporal is down, also after a restart', async () => {
    await setNativeController(cluster, false);
    await cluster.stack.process('temporal').kill();
    await cluster.controller.kill();
    const started = cluster.controller.start();
    const manifest = (image: string) => ({
      ...aDeployment('dns', image, { replicas: 2 }),
      metadata: { name: 'dns', namespace: 'kube-system' },
    });
    const [dns, other] = [observe(cluster.cluster, 'dns', 'kube-system'), observe(cluster.cluster, 'other')];
    await cluster.apply(aDeployment('other', 'web:1', { replicas: 1 }));
    for (const image of ['dns:1', 'dns:2']) {
      await cluster.apply(manifest(image));
      await dns.isDone();
    }
    expect(await other.sets()).toEqual([]);
    await cluster.stack.process('temporal').start();
    await started;
    await other.isDone();
  });

  test('scales out in every namespace while Temporal is frozen, without starting a rollout', async () => {
    await setNativeController(cluster, false);
    const app = observe(cluster.cluster, 'busy');
    await cluster.apply(aDeployment('busy', 'web:1', { replicas: 2 }));
    await app.isDone();
    cluster.stack.process('temporal').freeze();
    try {
      await cluster.apply(aDeployment('busy', 'web:2', { replicas: 4 }));
      await app.hasPods('web:1=4/4');
      expect(await app.sets()).toHaveLength(1);
    } finally {
      cluster.stack.process('temporal').resume();
    }
    await app.hasPods('web:2=4/4');
  });
});
