/** The API server accepts the change from a release's chart to this one, and back. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { evictionWebhookOf } from '../../../apps/client/doctor/webhook.ts';
import { findExpression, REACH_CONDITION } from '../../../core/protection/reach.ts';
import { EVICTION_WEBHOOK } from '../../../crds/api.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { LATEST_RELEASE, releaseOf } from '../../replay/releases.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { patchReach } from '../admission/fixture.ts';
import { IMAGE, renderChart } from '../install/render-chart.ts';
import { runSetupPod } from '../install/setup-pod.ts';
import { listOf } from '../release/fixture.ts';
import { checkOut } from './release.ts';

const WEBHOOKS = 'validatingwebhookconfiguration/holdfast';
const SYSTEM = '--namespace=holdfast-system';
/** A new default image of Temporal restarts it on purpose, so both charts get the same. */
const IMAGES = { image: IMAGE, trialTemporal: { image: { tag: '1.7.0' } } };

async function startCluster(): Promise<Commands & { stack: Devstack }> {
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  onTestFinished(() => stack.stop());
  const cluster = commandsFor(stack.env);
  await cluster.kubectl('create', 'namespace', 'holdfast-system');
  return { ...cluster, stack };
}

async function installRelease({ helm }: Commands, values: object, version = LATEST_RELEASE.version): Promise<void> {
  const chart = join(await checkOut(releaseOf(version)), 'deploy/chart');
  await helm(['install', 'holdfast', chart, SYSTEM], { ...IMAGES, ...values });
}

const upgrade = ({ helm }: Commands, values: object, flag: string) =>
  helm(['upgrade', 'holdfast', join(ROOT, 'deploy/chart'), flag, SYSTEM], { ...IMAGES, ...values });

async function readTemporal({ get }: Commands) {
  const { metadata, spec } = await get('statefulset/holdfast-temporal', SYSTEM);
  const certificates = await get('secrets', 'holdfast-temporal-ca', 'holdfast-temporal-server', SYSTEM);
  return { uid: metadata.uid, generation: metadata.generation, spec, certificates };
}

test.each(['--reset-values', '--reset-then-reuse-values', '--reuse-values'])(
  'an upgrade with %s and its rollback leave Temporal alone',
  async (flag) => {
    const cluster = await startCluster();
    await installRelease(cluster, {});
    const before = await readTemporal(cluster);
    await upgrade(cluster, {}, flag);
    expect(await readTemporal(cluster)).toEqual(before);
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM]);
    expect(await readTemporal(cluster)).toEqual(before);
  },
);

test.each(['true', 'false'])(
  "with --server-side=%s, the eviction webhook holds the leader's servers through an upgrade and a rollback",
  async (isServerSide) => {
    const cluster = await startCluster();
    const flag = `--server-side=${isServerSide}`;
    const chart = join(await checkOut(LATEST_RELEASE), 'deploy/chart');
    await cluster.helm(['install', 'holdfast', chart, SYSTEM, flag], { image: IMAGE });
    async function readReach() {
      const webhook = evictionWebhookOf(await cluster.get(WEBHOOKS));
      return webhook?.rules && findExpression(webhook);
    }
    const expression = 'request.namespace in ["games"]';
    const webhooks = [{ name: EVICTION_WEBHOOK, matchConditions: [{ name: REACH_CONDITION, expression }] }];
    await cluster.kubectl('patch', WEBHOOKS, '--field-manager=holdfast', `--patch=${JSON.stringify({ webhooks })}`);

    await upgrade(cluster, {}, '--reuse-values');
    expect(await readReach()).toBe(expression);
    await cluster.kubectl('patch', WEBHOOKS, ...patchReach({ games: ['arena'] }));
    await upgrade(cluster, { admission: { podRemoval: { exemptUsers: ['ana'] } } }, '--reuse-values');
    expect(await readReach()).toContain('arena');
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM]);
    expect(await readReach()).toContain('arena');
  },
);

test('the Temporal of 0.5.0 keeps its volume, its database and its certificates', async () => {
  const cluster = await startCluster();
  await installRelease(cluster, {}, '0.5.0');
  const readStored = async () => {
    const { uid, spec, certificates } = await readTemporal(cluster);
    const { args, volumeMounts } = spec.template.spec.containers[0];
    const database = args.find((arg: string) => arg.startsWith('--db-filename='));
    return { uid, claims: spec.volumeClaimTemplates, volumeMounts, database, certificates };
  };
  const before = await readStored();
  await upgrade(cluster, {}, '--reset-then-reuse-values');
  expect(await readStored()).toEqual(before);
  expect(before.database).toBe('--db-filename=/data/temporal.db');
});

test('values can be reused with a new one, and Temporal does not restart', async () => {
  const cluster = await startCluster();
  const vm = { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE };
  await installRelease(cluster, { vm, networkPolicy: { enabled: true } });
  await upgrade(cluster, { admission: { port: 10_250 } }, '--reuse-values');
  const { containers } = (await cluster.get('deployment/holdfast-admission', SYSTEM)).spec.template.spec;
  expect(containers[0].ports).toMatchObject([{ containerPort: 10_251 }, { containerPort: 10_250 }]);
  expect((await cluster.get('statefulset/holdfast-temporal', SYSTEM)).metadata.generation).toBe(1);
});

test('an open Temporal is closed whatever the stored values say, and keeps its volume', async () => {
  const cluster = await startCluster();
  await installRelease(cluster, { safeDefaults: false }, '0.8.0');
  const read = () => cluster.get('statefulset/holdfast-temporal', SYSTEM);
  const before = await read();
  await upgrade(cluster, {}, '--reset-then-reuse-values');
  const { metadata, spec } = await read();
  expect([metadata.uid, spec.volumeClaimTemplates]).toEqual([before.metadata.uid, before.spec.volumeClaimTemplates]);
  expect(spec.template.spec.containers[0].args).toEqual(
    expect.arrayContaining(['--ip=127.0.0.1', '--db-filename=/data/temporal.db']),
  );
  expect((await cluster.get('secret/holdfast-temporal-server', SYSTEM)).type).toBe('kubernetes.io/tls');
});

test('without lookup, the setup Job issues the certificates of Temporal', async () => {
  const cluster = await startCluster();
  const objects = Object.values(await renderChart(cluster, { crds: { install: false } }));
  await cluster.apply(listOf(objects));
  await runSetupPod(cluster.stack, 'holdfast-system', objects.find(({ kind }) => kind === 'Job').spec.template.spec);
  expect((await cluster.get('secret/holdfast-temporal-server', SYSTEM)).type).toBe('kubernetes.io/tls');
});
