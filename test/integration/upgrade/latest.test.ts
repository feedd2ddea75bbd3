/** One upgrade from the latest release, while canaries, a Release and a notification are all under way. */
import { expect, test } from 'vitest';
import { pods } from '../../../kubernetes/resource-types.ts';
import { notificationId } from '../../../workflows/ids.ts';
import { isReplayed, releasesWith } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { startReceiver, type WebhookReceiver } from '../../support/webhook-receiver.ts';
import { notifierIn } from '../notifier/fixture.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { checkOut, type Installation, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const STEPS = [{ partition: 1 }, { pause: {} }];
const CANARIES = [
  { kind: 'GameDeployment', name: 'arena' },
  { kind: 'GameStatefulSet', name: 'world' },
  { kind: 'Deployment', name: 'web' },
] as const;
type Canary = (typeof CANARIES)[number];

const RELEASE_ID = 'release/default/shards';
const ADMITTED_ID = 'gamedeployment/default/first/rollout';
const GATED_ID = 'gamedeployment/default/second/rollout';

const targetOf = ({ kind, name }: Canary) => `${kind.toLowerCase()}/${name}`;
const rolloutOf = ({ kind, name }: Canary) => `${kind.toLowerCase()}/default/${name}/rollout`;

function aCanary({ kind, name }: Canary, version: string) {
  const isPlain = kind === 'Deployment';
  const spec = {
    replicas: 2,
    updateStrategy: isPlain ? undefined : { type: 'InplaceUpdate', canary: { steps: STEPS } },
  };
  const annotations = isPlain ? { 'holdfast.dev/canary': JSON.stringify({ steps: STEPS }) } : {};
  // Without the labels of a member, it belongs to no Release.
  return { ...aMember(name, { release: '', ring: '', version, kind, spec }), metadata: { name, annotations } };
}

const workloads = (version: string) => [
  ...CANARIES.map((canary) => aCanary(canary, version)),
  aMember('first', { release: 'shards', ring: 'test', version }),
  aMember('second', { release: 'shards', ring: 'live', version }),
];
const shards = (version: string) => aRelease('shards', version, [ringStage('test', { pause: {} }), ringStage('live')]);

/** `expected` has the app and the image tag of each pod, in sorted order. */
function waitForPods({ cluster }: Installation, expected: string) {
  return eventually(`the pods are ${expected}`, async () => {
    const found = (
      await cluster.list(pods, { namespace: 'default', labelSelector: '!holdfast.dev/prewarm' })
    ).items.map(({ metadata, spec }) => ({
      uid: metadata.uid,
      label: `${metadata.labels?.app}:${spec.containers[0]?.image?.split(':')[1]}`,
    }));
    expect(found.map(({ label }) => label).sort()).toEqual(expected.split(' '));
    return found;
  });
}

/** Returns the ID of the workflow that sent the message. */
async function waitForPauseMessage({ requests }: WebhookReceiver, target: string) {
  const find = () =>
    requests
      .map(({ body }) => JSON.parse(body))
      .find(({ subject, type }) => subject === target && type.endsWith('.paused'));
  const { id } = await eventually(`the pause of ${target} is reported`, find);
  return notificationId({ namespace: 'default', name: 'ops' }, id);
}

/** Returns the workflow IDs of a message that the receiver has accepted, and of one that it keeps refusing. */
async function startWork(installation: Installation, receiver: WebhookReceiver) {
  const { apply, cluster, kubectl, temporal, waitFor } = installation;
  const notifier = notifierIn(cluster, 'default');
  await Promise.all([notifier.connect(receiver), apply(listOf([...workloads('1'), shards('1')]))]);
  await untilRelease(installation, 'shards', 'ReleaseCompleted');
  for (const canary of CANARIES) await waitFor(targetOf(canary), canary.kind === 'Deployment' ? 'Available' : 'Ready');
  await kubectl('rollout', 'status', 'deployment/web');

  await apply(listOf(workloads('2')));
  const [delivered = ''] = await Promise.all(CANARIES.map((each) => waitForPauseMessage(receiver, targetOf(each))));
  await waitFor('gamedeployment/second', 'Paused');

  // This comes last, because the message's backoff grows for as long as it is refused.
  receiver.answers.push(...Array(1_000).fill({ status: 503 }));
  await apply(shards('2'));
  const undelivered = await waitForPauseMessage(receiver, 'release/shards');
  await waitForStatus(temporal, delivered, 'COMPLETED');
  return { delivered, undelivered };
}

const HALFWAY = 'arena:1 arena:2 first:2 second:1 web:1 web:2 world:1 world:2';

test.each(releasesWith('release'))('work that $version began goes on at its step', async (release) =>
  withRelease(await checkOut(release), KWOK_STACK, async (installation) => {
    const { temporal, holdfast } = installation;
    const receiver = await startReceiver();
    const { delivered, undelivered } = await startWork(installation, receiver);
    const before = await waitForPods(installation, HALFWAY);
    const open = {
      ...Object.fromEntries(
        CANARIES.map((each) => [`rollout-open-canary-${each.kind.toLowerCase()}`, rolloutOf(each)]),
      ),
      'rollout-open-admitted': ADMITTED_ID,
      'rollout-open-gated': GATED_ID,
      'release-open-paused': RELEASE_ID,
      'notification-open-retrying': undelivered,
    };
    await exportHistories(release, installation.stack, { ...open, 'notification-delivered': delivered });
    const runIds = await runIdsOf(temporal, Object.values(open));

    const listRevisions = () => installation.kubectl('get', 'controllerrevisions', '--output=name');
    const revisions = await listRevisions();

    await installation.upgrade(OPT_IN_FLAGS);

    receiver.answers.length = 0;
    expect(await waitForPods(installation, HALFWAY)).toEqual(before);
    for (const target of [...CANARIES.map(targetOf), 'release/shards']) await holdfast('resume', target);
    const resultOf = (id: string) => temporal.workflow.getHandle(id).result();
    for (const canary of CANARIES)
      expect(await resultOf(rolloutOf(canary))).toMatchObject({
        outcome: 'Completed',
        // A rebuilt run begins at the pause.
        steps: [{ outcome: 'done' }, { outcome: 'resumed' }, { outcome: 'done' }].slice(isReplayed(release) ? 0 : 1),
      });
    await untilRelease(installation, 'shards', 'ReleaseCompleted');
    const after = await waitForPods(installation, HALFWAY.replaceAll(':1', ':2'));
    const replaced = before.filter(({ uid }) => !after.some((pod) => pod.uid === uid));
    expect(replaced).toMatchObject([{ label: 'web:1' }]);
    expect(await resultOf(undelivered)).toBe('Delivered');
    for (const id of [ADMITTED_ID, GATED_ID]) await waitForStatus(temporal, id, 'COMPLETED');
    await expectRuns(release, temporal, Object.values(open), runIds);
    expect(await listRevisions()).toBe(revisions);
  }),
);
