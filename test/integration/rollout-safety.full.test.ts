/** Background hooks, `progressDeadlineAbort` and skipped steps for all three kinds, with a real Prometheus. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { isActive, isReady } from '../../core/pods/predicates.ts';
import type { RolloutKind } from '../../core/rollout/target.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { Canary } from '../../crds/canary.ts';
import { hookRuns, pods } from '../../kubernetes/resource-types.ts';
import { type ErrorRates, errorRateTemplate, serveErrorRates } from '../support/error-rates.ts';
import { eventually } from '../support/eventually.ts';
import { aDeployment, rolling } from '../support/fixtures/deployments.ts';
import { useOperator } from '../support/operator.ts';
import { startReceiver } from '../support/webhook-receiver.ts';

const PAUSE = [{ partition: 2, pause: {} }];
const BROKEN = 'web:404';

const flags = ['--deployments=replace'];
const operator = useOperator(
  {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal', 'prometheus'],
    withoutDeploymentController: true,
    prepare: async () => ({ install: flags, controller: flags }),
  },
  'deployments,gamedeployments,gamestatefulsets,hookruns',
);
vi.setConfig({ maxConcurrency: 4 });

let rates: ErrorRates;
beforeAll(async () => {
  rates = await serveErrorRates(operator.stack);
  await operator.apply(errorRateTemplate(operator.stack));
});
afterAll(() => rates[Symbol.dispose]());

function manifestOf(kind: RolloutKind, name: string, canary: Canary, fields: object) {
  const deployment = aDeployment(name, 'web:1', { replicas: 3, ...rolling(0, 1), ...fields }, canary);
  if (kind === 'Deployment') return deployment;
  const { replicas, selector, template } = deployment.spec;
  const own = kind === 'GameStatefulSet' ? { serviceName: name } : {};
  const spec = { replicas, selector, template, updateStrategy: { type: 'RollingUpdate', canary }, ...own, ...fields };
  return { apiVersion: 'tkex.tencent.com/v1alpha1', kind, metadata: { name }, spec };
}

/** Creates a workload with three pods of `web:1`. */
async function create(kind: RolloutKind, purpose: string, canary: Canary, fields: object = {}) {
  const name = `${purpose}-${kind.toLowerCase()}`;
  const target = `${kind.toLowerCase()}/${name}`;
  const listPods = async () =>
    (await operator.cluster.list(pods, { namespace: 'default', labelSelector: `app=${name}` })).items.filter(isActive);
  const listRuns = async () =>
    (await operator.cluster.list(hookRuns, { namespace: 'default' })).items.filter(
      ({ metadata }) => metadata.ownerReferences?.[0]?.name === name,
    );
  const workload = {
    listPods,
    send: (command: string, ...flags: string[]) => operator.holdfast(command, target, ...flags),
    setImage: (image: string) => operator.setImage(target, image),
    patchTemplate: (template: object) =>
      operator.kubectl('patch', target, '--type=merge', '-p', JSON.stringify({ spec: { template } })),
    terminateRollout: () =>
      operator.exec('temporal', ['workflow', 'terminate', '-w', `${kind.toLowerCase()}/default/${name}/rollout`]),
    hasPods: (...images: string[]) =>
      eventually(
        `${name} has ${images.join()}`,
        async () =>
          (await listPods()).map((pod) => `${pod.spec.containers[0]?.image}${isReady(pod) ? '' : ' unready'}`).sort(),
        { until: (seen) => seen.join() === images.join() },
      ),
    /** Waits for text to appear in the conditions, or to leave them. That is cheaper to poll than `holdfast get`. */
    reports: (text: string, isShown = true) =>
      eventually(`${name} reports ${text}`, () => operator.kubectl('get', target, '-o=jsonpath={.status.conditions}'), {
        until: (conditions) => conditions.includes(text) === isShown,
      }),
    isDone: () => operator.holdfast('status', target, '--timeout=10m'),
    hasRun: (attempt: number, phase: string) =>
      eventually(`attempt ${attempt} of ${name} is ${phase}`, async () =>
        (await listRuns()).find(
          ({ metadata, status }) =>
            metadata.labels?.['holdfast.dev/attempt'] === String(attempt) && status?.phase === phase,
        ),
      ),
    async labelOf(image: string) {
      const pod = (await listPods()).find(({ spec }) => spec.containers[0]?.image === image);
      return pod?.metadata.labels?.[kind === 'Deployment' ? HASH_LABEL : REVISION_LABEL] ?? '';
    },
    setRate: (revision: string, rate: number) => rates.set(`default/${name}`, revision, rate),
  };
  await operator.apply(manifestOf(kind, name, canary, fields));
  await workload.isDone();
  return { name, ...workload };
}

describe.concurrent.each(['GameDeployment', 'GameStatefulSet', 'Deployment'] as const)('%s', (kind) => {
  const backgroundHook = { templateName: 'error-rate' };

  test('a background hook that fails while the workflow is lost aborts, and a retry completes', async () => {
    const web = await create(kind, 'lost', { steps: PAUSE, backgroundHook: { ...backgroundHook, onFailure: 'abort' } });
    await web.setImage('web:2');
    const { spec } = await web.hasRun(1, 'Running');
    const [stable, canary] = [await web.labelOf('web:1'), await web.labelOf('web:2')];
    expect(Object.fromEntries(spec.args!.map(({ name, value }) => [name, value]))).toEqual({
      MinWindow: '1s',
      WorkloadName: web.name,
      WorkloadNamespace: 'default',
      StableRevision: stable,
      CanaryRevision: canary,
    });
    web.setRate(canary, 0.5);
    await web.terminateRollout();
    await web.reports('because background hook error-rate failed');
    await web.hasPods('web:1', 'web:1', 'web:1');
    web.setRate(canary, 0);
    await web.send('retry');
    await web.hasRun(2, 'Running');
    await web.send('promote');
    await web.isDone();
    await web.hasRun(2, 'Terminated');
    const query = `metric \`errors\` query: \`${operator.stack.env.PROMETHEUS_URL} max(error_rate{workload="default/${web.name}",revision="${canary}"})`;
    await eventually('the audit has the query', () => web.send('audit'), { until: (text) => text.includes(query) });
  });

  test('a background hook that fails after the last step stops the updates', async () => {
    const web = await create(kind, 'last', { steps: PAUSE, backgroundHook });
    // The second pod is unready for longer than the hook takes to fail.
    const metadata = { annotations: { 'holdfast.dev/kwok-ready-delay': '25s' } };
    await web.patchTemplate({ metadata, spec: { containers: [{ name: 'web', image: 'web:2' }] } });
    await web.reports('PausedByCanaryPauseStep');
    await web.send('resume');
    await web.hasPods('web:1', 'web:2', 'web:2 unready');
    web.setRate(await web.labelOf('web:2'), 0.5);
    await web.reports('because background hook error-rate failed');
    await web.hasPods('web:1', 'web:2', 'web:2');
    expect(await web.send('get')).toMatch(/The final update is paused because background hook/);
    await web.hasPods('web:1', 'web:2', 'web:2');
    await web.send('skip', '--yes');
    await web.isDone();
  });

  test('a deleted HookRun and a missing template pause the rollout', async () => {
    const web = await create(kind, 'gone', {
      steps: PAUSE,
      backgroundHook: { templateName: `later-${kind.toLowerCase()}` },
    });
    await web.setImage('web:2');
    await web.reports('backgroundHook.templateName names HookTemplate later-');
    await operator.apply({ ...errorRateTemplate(operator.stack), metadata: { name: `later-${kind.toLowerCase()}` } });
    await web.send('retry');
    const { metadata } = await web.hasRun(2, 'Running');
    await operator.kubectl('delete', 'hookrun', metadata.name);
    await web.reports(`${metadata.name} was deleted before it finished`);
    expect(await web.send('get')).toMatch(/background\s+hook.*was\s+deleted.*To run the hook again:/s);
    await web.send('skip', '--yes');
    await web.reports('PausedByCanaryPauseStep');
    await expect(web.send('resume')).rejects.toThrow(/skipped\s+it.*add\s+--yes/s);
    await web.send('resume', '--yes');
    await web.isDone();
  });

  test('progressDeadlineAbort aborts, and a retry has the whole deadline', async () => {
    const web = await create(kind, 'deadline', { progressDeadlineAbort: true }, { progressDeadlineSeconds: 15 });
    await web.setImage(BROKEN);
    await web.reports('because its pods made no progress');
    await web.hasPods('web:1', 'web:1', 'web:1');
    const retriedAtMs = Date.now();
    await web.send('retry');
    await web.hasPods('web:1', 'web:1', `${BROKEN} unready`);
    await web.reports('RolloutAborted', false);
    await web.reports('because its pods made no progress');
    expect(Date.now() - retriedAtMs).toBeGreaterThan(15_000);
  });

  /** Only `promote` gets a version past these. */
  const FAILING = [...PAUSE, { hook: { templateName: 'missing' }, onFailure: 'abort' as const }];

  async function shipBadVersion(purpose: string, fields?: object) {
    const web = await create(kind, purpose, { steps: FAILING }, fields);
    await web.setImage('web:2');
    await web.reports('PausedByCanaryPauseStep');
    await web.send('promote');
    await web.isDone();
    return web;
  }

  test('a rollback runs no check, is recorded with its user, and the version that it left runs its steps', async () => {
    const web = await shipBadVersion('back');
    expect(await web.send('rollback', '--reason', 'errors *everywhere*')).toContain('roll back without steps');
    await web.isDone();
    await web.hasPods('web:1', 'web:1', 'web:1');
    const request = /rollback by `[^`]+` \(not verified\): `errors \*everywhere\*`/;
    await expect.poll(() => web.send('history'), { timeout: 20_000 }).toMatch(request);
    await expect(web.send('rollback')).rejects.toThrow('that completed and was not rolled back');

    await web.setImage('web:2');
    await web.reports('PausedByCanaryPauseStep');
    await web.send('promote');
    await web.isDone();
    await web.setImage('web:1');
    await web.isDone();
    const audit = await web.send('audit');
    expect([audit.match(/, a rollback/g)?.length, audit.match(/Requested as a rollback/g)?.length]).toEqual([2, 1]);
  });

  // Only these kinds have `minReadySeconds`, which keeps the rollback half done.
  if (kind !== 'GameStatefulSet')
    test('the abort of an edit that interrupts a rollback finishes it', async () => {
      const web = await shipBadVersion('half', { minReadySeconds: 8 });
      await web.send('rollback');
      await web.hasPods('web:1', 'web:2', 'web:2');
      await web.setImage('web:3');
      await web.reports('PausedByCanaryPauseStep');
      await web.send('resume');
      await web.reports('RolloutAborted');
      await web.hasPods('web:1', 'web:1', 'web:1');
    });

  test('a restart and a revert skip the steps', async () => {
    const web = await create(kind, 'skip', { steps: PAUSE, skipStepsOnRestart: true });
    await web.setImage('web:2');
    await web.reports('PausedByCanaryPauseStep');
    await web.send('resume');
    await web.isDone();
    await web.setImage('web:1');
    await web.isDone();
    expect(await web.send('get')).toMatch(/all steps +skipped .* rollback/);
    await web.send('restart');
    await web.isDone();
    expect(await web.send('get')).toMatch(/all steps +skipped .* skipStepsOnRestart/);
    await web.hasPods('web:1', 'web:1', 'web:1');
  });
});

test.each(['GameDeployment', 'GameStatefulSet', 'Deployment'] as const)(
  "%s: a step hook gets the names of the canary's pods",
  async (kind) => {
    const receiver = await startReceiver();
    const templateName = `names-${kind.toLowerCase()}`;
    const provider = {
      web: { url: receiver.url, method: 'POST', body: '{{ args.CanaryPods }}', expectedStatuses: [200] },
    };
    const spec = { metrics: [{ name: 'names', provider }] };
    await operator.apply({ ...errorRateTemplate(operator.stack), metadata: { name: templateName }, spec });
    const hook = { templateName, args: [{ name: 'MinWindow', value: '2s' }] };
    const web = await create(kind, 'names', { steps: [{ canaryReplicas: 2, hook, pause: {} }] });
    await web.setImage('web:2');
    await web.hasRun(1, 'Successful');
    const pods = await web.listPods();
    const updated = pods.filter((pod) => pod.spec.containers[0]?.image === 'web:2');
    expect(updated).toHaveLength(2);
    const selects = (body: unknown) => pods.filter(({ metadata }) => new RegExp(`^(${body})$`).test(metadata.name));
    expect(receiver.requests.map(({ body }) => selects(body))).toEqual([updated]);
  },
);

test('a hook before the first canary step measures the last minutes, and waits for no pod', async () => {
  const receiver = await startReceiver();
  const provider = { web: { url: `${receiver.url}?window={{ args.Window }}`, expectedStatuses: [200] } };
  const spec = { metrics: [{ name: 'before', provider }] };
  await operator.apply({ ...errorRateTemplate(operator.stack), metadata: { name: 'before' }, spec });
  const web = await create('GameDeployment', 'before', { steps: [{ hook: { templateName: 'before' } }, ...PAUSE] });
  await web.setImage('web:2');
  await web.reports('PausedByCanaryPauseStep');
  expect(JSON.stringify(receiver.requests)).toContain('window=300s');
});
