/** Notifiers on real servers, with the controller's own permissions and receivers on loopback. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DENIED_BY_DEFAULT } from '../../../activities/hooks/http/addresses.ts';
import { readAttention, withoutAttention } from '../../../core/outcome/attention.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import { buildEventObject, EVENT_SOURCE, eventTimes, referenceTo } from '../../../kubernetes/event-format.ts';
import { events, gameDeployments, namespaces } from '../../../kubernetes/resource-types.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { metricsAddressOf } from '../../../tools/devstack/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { RESPONSE_BODY, startReceiver, WEBHOOK_PATH, WEBHOOK_TOKEN } from '../../support/webhook-receiver.ts';
import { aMember, aRelease, listOf, ringStage, serveCheck } from '../release/fixture.ts';
import { OPT_IN_FLAGS } from '../upgrade/release.ts';
import { gameDeployment } from '../workers/installation.ts';
import { notifierIn, receiveEvents, summarize } from './fixture.ts';

/** Loopback, like the receivers' own address. */
const DENIED_HOST = '127.0.0.2';
const PAUSE = { canary: { steps: [{ partition: 2 }, { pause: { duration: 3_600 } }] } };

const operator = useOperator(
  {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    prepare: async () => ({
      install: OPT_IN_FLAGS,
      controller: [...OPT_IN_FLAGS, `--hook-deny=${[...DENIED_BY_DEFAULT, DENIED_HOST].join()}`],
    }),
  },
  'notifiers,gamedeployments,events',
);

/** A namespace with the GameDeployment `lobby`, whose rollouts pause at step 1. */
async function setUp(namespace: string) {
  await operator.cluster.create(namespaces, { metadata: { name: namespace } });
  const setImage = (image: string, strategy: object = PAUSE) =>
    operator.apply({ ...gameDeployment('lobby', image, strategy), metadata: { namespace, name: 'lobby' } });
  await setImage('game:1');
  await operator.kubectl('wait', '-n', namespace, 'gd/lobby', '--for=condition=Ready', '--timeout=10m');
  const lobby = await operator.cluster.get(gameDeployments, { namespace, name: 'lobby' });
  // Creation times have whole seconds, and a Notifier of the same second would report the first rollout.
  const readyAtMs = Date.now();
  await eventually('the next second has begun', () => Date.now() > readyAtMs + 1_000);
  let count = 0;
  return {
    notifier: notifierIn(operator.cluster, namespace),
    lobby,
    setImage,
    command: (...args: string[]) => operator.holdfast(...args, 'gamedeployment/lobby', '-n', namespace),
    /** Writes an event as the controller would, without the need for its cause. */
    async writeEvent(reason: string, about = lobby): Promise<void> {
      const regarding = { ...referenceTo(about), namespace };
      const at = new Date();
      const note = { regarding, type: 'Warning', reason, action: 'Report', note: 'A test.' } as const;
      const source = { controller: EVENT_SOURCE, instance: 'test' };
      count += 1;
      await operator.cluster.create(events, buildEventObject(note, source, `${count}`, { at, ...eventTimes(1, at) }));
    },
  };
}

const resultOf = (workflowId = ''): Promise<unknown> => operator.temporal.workflow.getHandle(workflowId).result();

test('Ready names the field as soon as the Secret is missing, incomplete or refused', async () => {
  const { notifier } = await setUp('setup');
  const receiver = await startReceiver();
  const denied = receiver.url.replace('127.0.0.1', DENIED_HOST);
  await notifier.create({ host: new URL(denied).host });
  expect(await notifier.hasReason('SecretMissing')).toBe('spec.secretName: Secret webhook does not exist.');
  await notifier.writeSecret({ address: receiver.url });
  expect(await notifier.hasReason('InvalidSecret')).toBe('spec.secretName: Secret webhook has no key url.');
  await notifier.writeSecret({ url: denied });
  expect(await notifier.hasReason('AddressDenied')).toMatch(/^spec.secretName: .*--hook-deny/);
  await notifier.writeSecret({ url: receiver.url });
  expect(await notifier.hasReason('HostMismatch')).toContain('which spec.host requires');
  await notifier.delete();
  await notifier.connect(receiver);
  expect(receiver.requests).toEqual([]);
});

test('each pause, abort and completion is one Slack message, in which a reason stays text', async () => {
  const { notifier, setImage, command } = await setUp('slack');
  const receiver = await startReceiver();
  const titles = (): string[] => receiver.requests.map(({ body }) => JSON.parse(body).text.replace(/^.*lobby /, ''));
  const hasMessages = (count: number) => eventually(`${count} messages`, () => titles().length >= count);
  await notifier.connect(receiver, { format: 'Slack' });
  await setImage('game:2');
  await hasMessages(1);
  await command('pause', '--reason', '<!channel> *look*');
  await hasMessages(2);
  await command('abort');
  await hasMessages(3);
  await command('retry');
  await hasMessages(4);
  await command('resume');
  await hasMessages(5);
  expect(titles()).toEqual([
    'is paused (PausedByCanaryPauseStep)',
    'is paused (PausedByUser)',
    'was aborted (RolloutAborted)',
    'is paused (PausedByCanaryPauseStep)',
    'completed (RolloutCompleted)',
  ]);
  expect(receiver.requests[1]?.body).toContain('&lt;!channel&gt; *look*');
});

test('a failed hook is one message, with its step', async () => {
  const { notifier, setImage, command } = await setUp('hook');
  const receiver = await startReceiver();
  await notifier.connect(receiver);
  await operator.apply({ ...(await serveCheck(() => false)), metadata: { namespace: 'hook', name: 'check' } });
  const args = ['ReleaseVersion', 'StageName'].map((name) => ({ name, value: 'any' }));
  await setImage('game:2', { canary: { steps: [{ partition: 2 }, { hook: { templateName: 'check', args } }] } });
  await receiveEvents(receiver, 1);
  await command('skip', '--yes');
  expect((await receiveEvents(receiver, 2)).map(({ data }) => data)).toMatchObject([
    {
      reason: 'PausedByStepBasedHook',
      step: 1,
      command: expect.stringMatching(/^holdfast retry gamedeployment.lobby -n hook --revision lobby-\w+ --step 1$/),
    },
    { reason: 'RolloutCompleted' },
  ]);
});

test('retries after 429, 500 and no answer, and reports a refusal', async () => {
  const { notifier, writeEvent } = await setUp('retries');
  const receiver = await startReceiver([{ status: 429, headers: { 'retry-after': '3' } }, { status: 500 }, 'never']);
  await notifier.connect(receiver);
  await writeEvent('GateFailed');
  await notifier.hasStatus('has timed out', ({ lastAttempt }) => /no response/.test(lastAttempt?.message ?? ''));
  expect(new Set((await receiveEvents(receiver, 4)).map(({ id }) => id)).size).toBe(1);
  expect(receiver.requests[1]!.atMs - receiver.requests[0]!.atMs).toBeGreaterThanOrEqual(3_000);
  await notifier.hasStatus('has delivered', ({ lastAttempt }) => lastAttempt?.result === 'Delivered');

  receiver.answers.push({ status: 404 });
  await writeEvent('RolloutAborted');
  const { status } = await notifier.hasStatus('has given up', ({ lastFailure }) => lastFailure !== undefined);
  expect(status?.lastFailure?.message).toBe(
    'Could not send "GameDeployment retries/lobby was aborted": the receiver answered 404',
  );
  await expect(resultOf(status?.lastFailure?.workflowId)).rejects.toThrow('Workflow execution failed');
  expect(
    (await readMetrics(operator.stack, metricsAddressOf(operator.controller))).match(
      /^holdfast_notifications_total.*"retries".*$/gm,
    ),
  ).toEqual([
    'holdfast_notifications_total{namespace="retries",name="ops",result="delivered"} 1',
    'holdfast_notifications_total{namespace="retries",name="ops",result="retrying"} 3',
    'holdfast_notifications_total{namespace="retries",name="ops",result="failed"} 1',
  ]);
});

test('deleting a Notifier ends its retries and its metrics', async () => {
  const { notifier, writeEvent } = await setUp('deleted');
  await notifier.connect(await startReceiver(Array(20).fill({ status: 503 })));
  await writeEvent('GateFailed');
  const { status } = await notifier.hasStatus('retries', ({ lastAttempt }) => lastAttempt?.result === 'Retrying');
  await notifier.delete();
  expect(await resultOf(status?.lastAttempt?.workflowId)).toBe('NotifierDeleted');
  expect(await readMetrics(operator.stack, metricsAddressOf(operator.controller))).not.toMatch(
    /^holdfast_notifications_total.*"deleted"/m,
  );
});

test('an event reaches no Notifier in another namespace, and reports no object of another', async () => {
  const [ours, theirs] = [await setUp('ours'), await setUp('theirs')];
  const [ourReceiver, theirReceiver] = [await startReceiver(), await startReceiver()];
  await ours.notifier.connect(ourReceiver);
  await theirs.notifier.connect(theirReceiver);
  await ours.writeEvent('GateFailed', theirs.lobby);
  await ours.writeEvent('RolloutAborted');
  expect(summarize(await receiveEvents(ourReceiver, 1))).toEqual([
    'gamedeployment/lobby rollout.aborted RolloutAborted',
  ]);
  await theirs.writeEvent('ResizeFailed');
  expect(summarize(await receiveEvents(theirReceiver, 1))).toEqual([
    'gamedeployment/lobby rollout.failed ResizeFailed',
  ]);
});

test('a change of leader and a Temporal outage neither repeat nor lose a message', async () => {
  const { notifier, writeEvent } = await setUp('failover');
  const receiver = await startReceiver();
  const temporal = operator.stack.process('temporal');
  await notifier.connect(receiver);
  await writeEvent('GateFailed');
  const { status } = await notifier.hasStatus('has delivered', ({ lastAttempt }) => lastAttempt !== undefined);
  await resultOf(status?.lastAttempt?.workflowId);

  await operator.controller.kill();
  await writeEvent('ResizeFailed');
  await operator.controller.start();
  await receiveEvents(receiver, 2);

  await eventually('no message is in flight', async () => {
    for await (const each of operator.temporal.workflow.list({ query: "WorkflowType='notification'" }))
      if (each.status.name === 'RUNNING') return false;
    return true;
  });
  await temporal.stop();
  await writeEvent('HotPatchFailed');
  await eventually('a start has failed', () => operator.controller.tail(500).includes('failed to start a notif'));
  await temporal.start();
  const reasons = (await receiveEvents(receiver, 3)).map(({ data }) => data?.reason);
  expect(reasons).toEqual(['GateFailed', 'ResizeFailed', 'HotPatchFailed']);
});

test('a new leader completes the statuses of a release before 0.4.0, without an edit or a message', async () => {
  const { notifier, writeEvent } = await setUp('old');
  const kubectl = (...args: string[]) => operator.kubectl(...args, '-n', 'old');
  const get = async (target: string) => JSON.parse(await kubectl('get', target, '-o', 'json'));
  const apply = (list: object) => operator.exec('kubectl', ['apply', '-n', 'old', '-f', '-'], list);
  const receiver = await startReceiver();
  const applyAll = (version: string) => {
    const web = aMember('web', { release: '', ring: '', version, kind: 'Deployment' });
    const annotations = { 'holdfast.dev/canary': JSON.stringify({ steps: [{ pause: {} }] }) };
    const members = ['test', 'live'].map((ring) => aMember(ring, { release: 'shards', ring, version }));
    const shards = aRelease('shards', version, [ringStage('test', { pause: {} }), ringStage('live')]);
    return apply(listOf([{ ...web, metadata: { name: 'web', annotations } }, ...members, shards]));
  };
  await applyAll('1');
  await kubectl('wait', 'release/shards', '--for=condition=Ready', '--timeout=10m');
  await kubectl('rollout', 'status', 'deployment/web');
  const readyAtMs = Date.now();
  await eventually('the next second has begun', () => Date.now() > readyAtMs + 1_000);
  await notifier.connect(receiver, { events: ['Paused', 'Failed'] });
  await applyAll('2');
  await kubectl('annotate', 'gd/lobby', 'holdfast.dev/suspend=true');
  await receiveEvents(receiver, 3);

  // An idle workload, a member that waits for its Release, a paused canary and a paused Release.
  const targets = ['gd/lobby', 'gd/live', 'deployment/web', 'release/shards'];
  const readFields = () =>
    Promise.all(
      targets.map(async (target) => {
        const { conditions, waiting, commands, images } = (await get(target)).status;
        const waits = (waiting as StatusWait[] | undefined)?.map(({ reason }) => reason);
        return { verdict: readAttention(conditions)?.reason, waits, commands, images };
      }),
    );
  await expect
    .poll(readFields)
    .toMatchObject([
      { verdict: 'Suspended', images: ['game:1'] },
      { waits: ['PausedByRelease'] },
      { verdict: 'PausedByCanaryPauseStep' },
      { verdict: 'PausedByStage' },
    ]);
  await operator.controller.kill();
  const fields = await readFields();
  for (const target of targets) {
    const conditions = withoutAttention((await get(target)).status.conditions);
    const status = { conditions, waiting: null, commands: null, images: null };
    await kubectl('patch', target, '--subresource=status', '--type=merge', '--patch', JSON.stringify({ status }));
  }
  const { items } = JSON.parse(await operator.holdfast('get', '-n', 'old', '-o', 'json'));
  const healthy = (items as { name: string; state: string }[]).filter(({ state }) => /Healthy|Completed/.test(state));
  expect([items.length, healthy]).toEqual([5, []]);

  await operator.controller.start();
  await expect.poll(readFields).toEqual(fields);
  await writeEvent('GateFailed');
  await eventually('the last event is sent', () => receiver.requests.some(({ body }) => body.includes('GateFailed')));
  expect(receiver.requests).toHaveLength(4);
});

test('no history, status, event, log or metric of the tests above has a URL, a token or a response', async () => {
  const histories: string[] = [];
  for await (const { history } of operator.temporal.workflow
    .list({ query: "WorkflowType='notification'" })
    .intoHistories())
    histories.push(JSON.stringify(history).replace(/"data":"([^"]*)"/g, (_, data) => atob(data)));
  expect(histories.join()).toContain('the receiver answered 429');
  const output = [
    ...histories,
    await operator.kubectl('get', 'notifiers,events', '--all-namespaces', '--output=json'),
    readFileSync(operator.controller.spec.logPath, 'utf8'),
    await readMetrics(operator.stack, metricsAddressOf(operator.controller)),
  ].join();
  for (const text of [WEBHOOK_PATH, WEBHOOK_TOKEN, RESPONSE_BODY]) expect(output).not.toContain(text);
  expect(histories.join()).not.toContain('127.0.0.');
});

test('holdfast-hook-author may write a Notifier, but only for a Secret that its author may get', async () => {
  const manifest = {
    ...{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Notifier', metadata: { name: 'ops' } },
    spec: { format: 'Slack', secretName: 'webhook' },
  };
  const tryCreate = () =>
    operator.exec('kubectl', ['create', '--dry-run=server', '--as=ada', '-f', '-'], manifest).catch(String);
  await operator.kubectl('create', 'rolebinding', 'author', '--clusterrole=holdfast-hook-author', '--user=ada');
  await expect.poll(tryCreate).toContain('spec.secretName: ada may not get Secret webhook');
  await operator.kubectl('create', 'role', 'reader', '--verb=get', '--resource=secrets', '--resource-name=webhook');
  await operator.kubectl('create', 'rolebinding', 'reader', '--role=reader', '--user=ada');
  await expect.poll(tryCreate).toContain('notifier.holdfast.dev/ops created');
});

test('the event watches of 300 namespaces hold up neither each other nor a rollout', async () => {
  const names = Array.from({ length: 300 }, (_, index) => `many-${index}`);
  for (const name of names) {
    await operator.cluster.create(namespaces, { metadata: { name } });
    await notifierIn(operator.cluster, name).create();
  }
  const { notifier, setImage } = await setUp('last');
  const receiver = await startReceiver();
  await notifier.connect(receiver);
  await setImage('game:2');
  expect(summarize(await receiveEvents(receiver, 1))).toEqual([
    'gamedeployment/lobby rollout.paused PausedByCanaryPauseStep',
  ]);
});
