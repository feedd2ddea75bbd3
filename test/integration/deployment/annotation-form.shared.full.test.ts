/** A Deployment that has only the annotation, where it meets kubectl, quotas, autoscalers and mistakes. */
import { describe, expect, test } from 'vitest';
import { outcomeOf } from '../../../core/deployment/replica-sets.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, rolling } from '../../support/fixtures/deployments.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { PAUSE, STEPS, startCanary } from './canaries.ts';
import { imageOf, kubectlWithWarnings, observe } from './fixture.ts';

const ABORTED = ['Stalled', 'RolloutAborted'] as const;

describe('the annotation form', () => {
  const cluster = useSharedOperator('deployments,replicasets,hookruns');
  const start = (name: string, rollout: object, spec: object) => startCanary(cluster, name, rollout, spec);
  const send = (name: string, command: string) =>
    cluster.temporal.workflow
      .getHandle(`deployment/${cluster.namespace}/${name}/rollout`)
      .executeUpdate(command, { args: [{}] });

  test.concurrent('starts no pod of an aborted revision after a scale to zero', async () => {
    const app = await start('zero', { steps: STEPS }, { replicas: 5 });
    await app.hasCondition(...PAUSE);
    await send('zero', 'abort');
    await app.hasPods('web:1=5/5');
    const { generation } = (await app.sets())[1]!.metadata;
    await app.patch({ spec: { replicas: 0 } });
    await app.hasPods('');
    await app.patch({ spec: { replicas: 5 } });
    await app.hasPods('web:1=5/5');
    expect((await app.sets())[1]!.metadata.generation).toBe(generation);
    await app.hasCondition(...ABORTED);
  });

  test.concurrent('keeps a single replica beside its canary, and the partition after scaling', async () => {
    const app = await start('single', { steps: STEPS, maxUnavailable: 0 }, { replicas: 1 });
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=1/1 web:2=1/1');
    await expect(cluster.kubectl('rollout', 'status', 'deployment/single', '--timeout=1s')).rejects.toThrow(
      'timed out',
    );
    for (const [replicas, pods] of [
      [10, 'web:1=8/8 web:2=2/2'],
      [0, ''],
      [5, 'web:1=4/4 web:2=1/1'],
    ] as const) {
      await app.patch({ spec: { replicas } });
      await app.hasPods(pods);
    }
  });

  test.concurrent('runs the steps for a template that changed at zero replicas', async () => {
    const app = observe(cluster.cluster, 'idle', cluster.namespace);
    await cluster.apply(aDeployment('idle', 'web:1', { replicas: 0, revisionHistoryLimit: 0 }, { steps: STEPS }));
    await app.isHeld();
    await cluster.setImage('deployment/idle', 'web:2');
    await app.hasCondition('Paused', 'ScaledToZero');
    await app.hasKstatus('Current');
    await expect(cluster.holdfast('status', 'deployment/idle')).rejects.toThrow(/exited with 3[\s\S]*scaled up/);
    await app.patch({ spec: { replicas: 5 } });
    await app.hasPods('web:1=4/4 web:2=1/1');
    await app.hasCondition(...PAUSE);
    await app.hasKstatus('InProgress');
  });

  test.concurrent('stays aborted when it is restored without its status', async () => {
    const app = await start('restored', { steps: STEPS }, { replicas: 5 });
    await app.hasCondition(...PAUSE);
    await send('restored', 'abort');
    await app.hasPods('web:1=5/5');
    await cluster.kubectl('delete', 'deployment/restored', '--cascade=orphan');
    const { generation } = (await app.sets())[1]!.metadata;
    await cluster.apply(app.manifest('web:2'));
    await app.hasCondition(...ABORTED);
    expect((await app.sets())[1]!.metadata.generation).toBe(generation);
    await send('restored', 'retry');
    await app.hasPods('web:1=4/4 web:2=1/1');
  });

  test.concurrent('keeps its pods through kubectl rollout pause, and aborts during it', async () => {
    const app = await start('frozen', { steps: STEPS, maxSurge: 1 }, { replicas: 8 });
    await app.hasCondition(...PAUSE);
    const { generation } = (await app.sets())[0]!.metadata;
    await cluster.kubectl('rollout', 'pause', 'deployment/frozen');
    await expect(cluster.holdfast('status', 'deployment/frozen')).rejects.toThrow('spec.paused');
    expect((await app.sets())[0]!.metadata.generation).toBe(generation);
    await send('frozen', 'abort');
    await app.hasPods('web:1=8/8');
  });

  test.concurrent('keeps the empty stable ReplicaSet past the history limit, and labels each outcome', async () => {
    const steps = [...STEPS, { partition: 0, pause: {} }];
    const app = await start('history', { steps }, { replicas: 4, revisionHistoryLimit: 1 });
    await app.hasCondition(...PAUSE);
    await send('history', 'abort');
    await app.hasCondition(...ABORTED);
    await cluster.apply(app.manifest('web:3'));
    await app.hasCondition(...PAUSE);
    await send('history', 'resume');
    await app.hasPods('web:3=4/4');
    await app.hasCondition(...PAUSE);
    await send('history', 'abort');
    await app.hasPods('web:1=4/4');
    const outcomes = Object.fromEntries((await app.sets()).map((set) => [imageOf(set), outcomeOf(set)]));
    expect(outcomes).toMatchObject({ 'web:1': 'Completed', 'web:3': 'Aborted' });
  });

  test.concurrent('opts in by server-side apply, without a restart, and clears an earlier missed deadline', async () => {
    const app = observe(cluster.cluster, 'applied', cluster.namespace);
    const spec = { replicas: 3, strategy: undefined, progressDeadlineSeconds: 5 };
    const apply = (image: string, rollout?: object) =>
      cluster.exec('kubectl', ['apply', '--server-side', '-f', '-'], aDeployment('applied', image, spec, rollout));
    await apply('web:1');
    await app.isDone();
    const names = await app.podNames();
    await apply('web:404');
    await app.hasCondition('Progressing', 'ProgressDeadlineExceeded');
    await apply('web:2', { steps: [{ partition: '100%', pause: {} }] });
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=3/3');
    expect(await app.podNames()).toEqual(expect.arrayContaining(names));
    await send('applied', 'resume');
    await app.isDone();
    await cluster.kubectl('rollout', 'status', 'deployment/applied');
    await app.hasKstatus('Current');
  });

  test.concurrent('stays Available within its budget', async () => {
    const app = observe(cluster.cluster, 'available', cluster.namespace);
    const manifest = aDeployment('available', 'web:1', { replicas: 8, ...rolling(1, 0) }, { maxUnavailable: 2 });
    await cluster.apply(manifest);
    await app.isDone();
    await cluster.setImage('deployment/available', 'web:404');
    await app.hasPods('web:1=6/6 web:404=0/3');
    const { status } = await eventually('the status shows it', app.read, {
      until: (seen) => seen.status?.availableReplicas === 6,
    });
    expect(status?.conditions).toContainEqual(expect.objectContaining({ type: 'Available', status: 'True' }));
  });

  test.concurrent('holds kubectl rollout undo to a revision whose outcome is unknown, also without a surge', async () => {
    const app = observe(cluster.cluster, 'undone', cluster.namespace);
    await cluster.apply(aDeployment('undone', 'web:1', { replicas: 5, ...rolling(0, 3) }));
    await app.isDone();
    await cluster.setImage('deployment/undone', 'web:2');
    await app.isDone();
    await cluster.kubectl('annotate', 'deployment/undone', `holdfast.dev/canary=${JSON.stringify({ steps: STEPS })}`);
    await eventually(
      'the old ReplicaSet has the steps',
      async () => (await app.sets())[0]!.metadata.annotations?.['holdfast.dev/canary'],
    );
    const readBudget = await app.trackBudget();
    await cluster.kubectl('rollout', 'undo', 'deployment/undone');
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=1/1 web:2=4/4');
    expect(await readBudget()).toEqual({ maxTotal: 5, minAvailable: 4 });
  });

  test.concurrent('shows pods that a quota refuses', async () => {
    await cluster.kubectl('create', 'namespace', 'quota');
    await cluster.kubectl('create', 'quota', 'two', '--hard=pods=2', '--namespace=quota');
    const manifest = aDeployment('plain', 'web:1', { replicas: 2 }, { steps: STEPS });
    await cluster.apply({ ...manifest, metadata: { ...manifest.metadata, namespace: 'quota' } });
    const app = observe(cluster.cluster, 'plain', 'quota');
    await app.isDone();
    await cluster.kubectl('set', 'image', 'deployment/plain', 'web=web:2', '--namespace=quota');
    expect((await app.hasCondition('ReplicaFailure', 'FailedCreate')).message).toContain('exceeded quota: two');
  });

  test.concurrent('warns of an annotation on the pod template at apply', async () => {
    const manifest = aDeployment('misplaced', 'web:1', { replicas: 0 });
    manifest.spec.template.metadata!.annotations = { 'holdfast.dev/canary': '{}' };
    expect(await kubectlWithWarnings(cluster, ['apply', '-f', '-'], manifest)).toContain(
      'no effect on the pod template',
    );
  });

  test.concurrent('fails for kstatus while the annotation is invalid, and recovers with its fix', async () => {
    const app = await start('invalid', { steps: 'none' }, { replicas: 2 });
    await app.hasKstatus('Failed');
    await app.patch({ spec: { replicas: 0 } });
    await app.hasPods('');
    await app.patch({ spec: { replicas: 3 } });
    await app.hasPods('web:1=3/3');
    await cluster.apply(app.manifest('web:1', {}));
    await app.hasKstatus('Current');
  });

  test.concurrent('opts out during a rollout by force, and leaves nothing behind', async () => {
    const app = await start('leaving', { steps: STEPS }, { replicas: 5 });
    await app.hasCondition(...PAUSE);
    await cluster.kubectl('annotate', 'deployment/leaving', 'holdfast.dev/canary-', '--field-manager=holdfast-opt-out');
    await app.hasPods('web:2=5/5');
    await app.isDone();
    expect(
      JSON.stringify((await app.sets()).map(({ metadata }) => [metadata.labels, metadata.annotations])),
    ).not.toContain('holdfast');
  });

  test.concurrent('lets a garbage collector with the native user name delete the stable ReplicaSet', async () => {
    const app = observe(cluster.cluster, 'collected', cluster.namespace);
    await cluster.apply(aDeployment('collected', 'web:1', { replicas: 1 }, {}));
    const { name } = (await app.isHeld()).metadata;
    const path = `/apis/apps/v1/namespaces/${cluster.namespace}/replicasets/${name}?dryRun=All`;
    const remove = (query: string) =>
      cluster.kubectl(
        'delete',
        `--raw=${path}${query}`,
        '--as=system:kube-controller-manager',
        '--as-group=system:masters',
      );
    await expect(remove('')).rejects.toThrow('needs the stable ReplicaSet');
    expect(await remove('&propagationPolicy=Background')).toContain(name);
  });
});
