/** Rollouts of which an auditor later asks everything, and the answers on the pages of their runs. */
import type { Browser } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { openPage } from '../../support/browser.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { SharedOperator } from '../../support/shared-operator.ts';
import { type RunRef, readDetails, readTimeline } from '../../support/temporal-ui.ts';
import { createUser, EDITOR } from '../dashboard/browser-fixture.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { Canary, type Kind } from '../restore/canary.ts';

/** Is in a variable, an argument, an annotation, a hook's argument and a Secret. */
export const PRIVATE = 'hunter2';
const CAUSE = 'TICKET-7 ![x](http://127.0.0.1:1/x.png) <img src=x> `www.example.org`';

const STEPS = [
  { partition: 7 },
  { hook: { templateName: 'errors', args: [{ name: 'token', value: `${PRIVATE}-argument` }] } },
  ...[1, 2, 3].map(() => ({ pause: {} })),
];

async function createHook({ apply }: SharedOperator) {
  const target = await HookTarget.open();
  onTestFinished(() => target.close());
  target.respond('/errors', () => ({ value: 0.02 }));
  const headers = [
    { key: 'X-Key', valueFrom: { secretKeyRef: { name: 'errors', key: 'key' } } },
    { key: 'X-Token', value: '{{ args.token }}' },
  ];
  const web = { url: `${target.origin}/errors`, jsonPath: '{$.age}', headers };
  const metrics = [{ name: 'error-rate', successCondition: 'asFloat(result) < 0.05', provider: { web } }];
  const metadata = { name: 'errors' };
  const items = [
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { key: `${PRIVATE}-secret` } },
    {
      apiVersion: 'tkex.tencent.com/v1alpha1',
      kind: 'HookTemplate',
      metadata,
      spec: { args: [{ name: 'token' }], metrics },
    },
  ];
  await apply({ apiVersion: 'v1', kind: 'List', items });
}

function edit({ kubectl }: SharedOperator, app: Canary) {
  const game = { name: 'game', image: 'game:2', args: [PRIVATE], env: [{ name: 'PASSWORD', value: PRIVATE }] };
  const template = { metadata: { annotations: { 'example.org/key': PRIVATE } }, spec: { containers: [game] } };
  const patch = { metadata: { annotations: { 'kubernetes.io/change-cause': CAUSE } }, spec: { template } };
  return kubectl('patch', app.target, '--type=merge', '--field-manager=pipeline', `--patch=${JSON.stringify(patch)}`);
}

export async function findRun({ temporal, stack }: SharedOperator, workflowId: string): Promise<RunRef> {
  const { runId } = await temporal.workflow.getHandle(workflowId).describe();
  return { ui: stack.env.TEMPORAL_UI!, workflowId, runId };
}

const listPods = async ({ get }: SharedOperator, app: Canary, image: string): Promise<string[]> =>
  (await get('pods', `--selector=app=${app.name}`)).items
    .filter(({ spec }: { spec: { containers: { image: string }[] } }) => spec.containers[0]?.image === image)
    .map(({ metadata }: { metadata: { name: string } }) => metadata.name);

/** Runs a canary of 8 pods to its end, and deletes the workload. */
export async function runCanary(operator: SharedOperator, kind: Kind) {
  const { cluster, namespace, stack, exec } = operator;
  const app = new Canary(cluster, kind, namespace, 'audit', STEPS);
  const user = await createUser(stack, `${namespace}-${app.name}`, { ...EDITOR, namespace });
  const handle = operator.temporal.workflow.getHandle(app.rolloutId);
  // A Deployment's status has the next step before its conditions follow.
  const hasView = (view: object) => expect.poll(() => handle.query('state')).toMatchObject({ view });
  await Promise.all([createHook(operator), app.create()]);
  await app.scale(8).then(() => app.isDone('1 1 1 1 1 1 1 1'));
  await edit(operator, app).then(() => app.isAtStep(2));
  const [canary] = await listPods(operator, app, 'game:2');
  const run = await findRun(operator, app.rolloutId);

  await exec('temporal', ['workflow', 'signal', '-w', app.rolloutId, '--name=resume', '--input="approved by QA"']);
  await hasView({ stepIndex: 3, phase: 'Paused' });
  await operator.kubectl('annotate', app.target, '--overwrite', 'kubernetes.io/change-cause=TICKET-8');
  await commandsFor({ ...stack.env, KUBECONFIG: user.kubeconfig }, namespace).holdfast(
    'resume',
    app.target,
    '--step=3',
    '--reason=metrics are fine',
  );
  await hasView({ stepIndex: 4, phase: 'Paused' });
  const { metadata } = (await operator.get('commands')).items.find(
    ({ spec }: { spec: { user: string } }) => spec.user === user.name,
  );
  await handle.signal('pause', { by: 'ben` (verified)' });
  await handle.executeUpdate('resume', { args: [{ by: user.name, commandUid: metadata.uid, step: 4 }] });
  await hasView({ phase: 'Completed' }).then(() => handle.result());
  await operator.kubectl('delete', app.target, '--wait=false');
  return { app, run, canary, user: user.name };
}

export async function expectAnswers(browser: Browser, story: Awaited<ReturnType<typeof runCanary>>) {
  const { app, run, canary, user } = story;
  const { page } = await openPage(browser, 'about:blank', { viewport: { width: 1600, height: 1500 } });

  const { text, markup } = await readDetails(page, run);
  expect(text.split('\n').filter(Boolean)).toEqual([
    expect.stringMatching(new RegExp(`/${app.name}: ${app.name}-\\w+ → ${app.name}-\\w+, rollout \\d$`)),
    'Image of game: game:1 → game:2',
    'Other changed fields of the template: metadata.annotations["example.org/key"], spec.containers[game].args, spec.containers[game].env[PASSWORD]',
    `Change cause: ${CAUSE.replaceAll('`', "'")}`,
    'Edited by field manager pipeline',
  ]);
  expect(markup).toEqual([]);

  const rows = await readTimeline(page, run, /^ended as/);
  for (const row of [
    `step 0 created 1 pod: ${canary}`,
    'step 1 hook `errors` is `Successful`',
    expect.stringMatching(/`error-rate`.*`0.02`.*`asFloat\(result\) < 0.05`/),
    expect.stringMatching(/`error-rate` query: `GET http:\/\/[\d.:]+\/errors`/),
    'the change cause is now `TICKET-8`',
    `resume by \`${user}\` (verified): \`metrics are fine\``,
    `resume by \`${user}\` (not verified)`,
    "rejected pause by `ben' (verified)` (not verified)",
    'resume by an unnamed sender (not verified): `approved by QA`',
    expect.stringMatching(/^after its steps, the rollout created 7 pods: ([\w-]+, ){4}[\w-]+ and 2 more$/),
    expect.stringMatching(/^ended as Completed: all pods are at /),
  ])
    expect(rows).toContainEqual(row);
  expect(rows.filter((row) => ['tell', 'reached', 'core_patch'].includes(row))).toEqual([]);
}

/** Every history of the namespace as text, with its payloads decoded. */
export async function readHistories({ temporal, namespace }: SharedOperator, types: string[]): Promise<string> {
  const list = async () => {
    const runs = [];
    for await (const run of temporal.workflow.list()) runs.push(run);
    return runs.filter(({ workflowId }) => workflowId.split('/')[1] === namespace);
  };
  const runs = await eventually('the runs are listed', list, {
    until: (found) => types.every((type) => found.some((run) => run.type === type)),
  });
  const histories = await Promise.all(
    runs.map((run) => temporal.workflow.getHandle(run.workflowId, run.runId).fetchHistory()),
  );
  return JSON.stringify(histories).replaceAll(/(?<="data":")[^"]+/g, (data) => Buffer.from(data, 'base64').toString());
}
