/**
 * A Release across two API servers. Each has its own Temporal and a controller with the permissions of `holdfast install`.
 * The tests depend on their order.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type { Command } from '../../../crds/command.ts';
import { releaseId } from '../../../workflows/ids.ts';
import { useOperator } from '../../support/operator.ts';
import { historyText } from '../compute-node/fixture.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret, type MemberAccount } from './clusters-account.ts';
import { aMember, aRelease, listOf, readImages, untilRelease } from './fixture.ts';

const FLAGS = ['--deployments=opt-in'];
const components = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
const hub = useOperator({ components, nodes: 1 }, 'releases,gamedeployments,commands');
const eu = useOperator(
  { components, nodes: 1, prepare: async () => ({ install: FLAGS, controller: FLAGS }) },
  'gamestatefulsets,deployments,commands',
);
let account: MemberAccount;

const FIELD = 'Cluster eu (spec.clusters[0].kubeconfigSecret): ';
const STAGES = [
  { name: 'home', pause: {} },
  { name: 'europe', clusters: ['eu'] },
];

async function deploy(version: string): Promise<void> {
  const options = { release: 'shards', ring: 'any', version };
  await eu.apply(
    listOf([
      aMember('web', { ...options, kind: 'Deployment' }),
      aMember('world', { ...options, kind: 'GameStatefulSet' }),
    ]),
  );
  const clusters = [{ name: 'eu', kubeconfigSecret: 'eu' }];
  await hub.apply(listOf([aMember('lobby', options), aRelease('shards', version, STAGES, { clusters })]));
}

const messageAt = async (reason: string, stage?: string): Promise<string> =>
  (await untilRelease(hub, 'shards', reason, stage)).message;
const euImages = (version: string) => ({ web: `game:${version}`, world: `game:${version}` });

async function passFirstStage(): Promise<void> {
  await untilRelease(hub, 'shards', 'PausedByStage', 'home');
  await hub.holdfast('resume', 'release/shards');
}

/** The frozen API server keeps its connections open, like one behind a broken network. */
async function withoutEu(work: () => Promise<void>): Promise<void> {
  const apiServer = eu.stack.process('kube-apiserver');
  apiServer.freeze();
  await work().finally(() => apiServer.resume());
}

beforeAll(async () => {
  account = await createMemberAccount(eu.stack, 'default', 'hub');
});

test('a missing Secret, an invalid kubeconfig and a token without permissions each name the field', async () => {
  await deploy('1');
  expect(await messageAt('SecretMissing')).toContain(`${FIELD}Secret eu does not exist`);
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig.replace('"token"', '"tokenFile"')));
  expect(await messageAt('InvalidKubeconfig')).toContain('users[0].user.tokenFile is not allowed');
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig));
  await passFirstStage();
  expect(await messageAt('ClusterForbidden', 'europe')).toContain(`${FIELD}The account may not list and watch`);
  await bindMemberRole(eu.stack, 'default', 'hub');
  await untilRelease(hub, 'shards', 'ReleaseCompleted');
});

test('whoever can write only the Secret cannot send the controller to another host', async () => {
  const { host } = new URL(/"server": ?"([^"]+)"/.exec(account.kubeconfig)?.[1] ?? '');
  const readStatus = async () => (await hub.get('release/shards')).status;
  await expect.poll(readStatus).toMatchObject({ knownHosts: [{ secret: 'eu', hosts: [host] }] });
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig.replace(host, '127.0.0.1:1')));
  await expect.poll(readStatus).toMatchObject({ unavailableClusters: [{ name: 'eu', reason: 'InvalidKubeconfig' }] });
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig));
  await expect.poll(readStatus).not.toHaveProperty('unavailableClusters');
});

test('a version reaches the other cluster only in its stage, through Commands of the account', async () => {
  await deploy('2');
  await untilRelease(hub, 'shards', 'PausedByStage', 'home');
  expect([await readImages(hub), await readImages(eu)]).toEqual([{ lobby: 'game:2' }, euImages('1')]);
  await passFirstStage();
  await untilRelease(hub, 'shards', 'ReleaseCompleted');
  expect(await readImages(eu)).toEqual(euImages('2'));
  const sent = async () => {
    const { items } = await eu.get('commands');
    return items.map(({ spec, status }: Command) => `${spec.verb} ${spec.target.name} ${spec.user} ${status?.phase}`);
  };
  const expected = ['admit web', 'confirm web', 'admit world', 'confirm world'];
  await expect.poll(sent).toEqual(expected.map((each) => `${each} ${account.user} Applied`));
});

test('an unreachable cluster blocks and is named, and the release goes on when it returns', async () => {
  await deploy('3');
  await untilRelease(hub, 'shards', 'PausedByStage', 'home');
  await withoutEu(async () => {
    await passFirstStage();
    expect(await messageAt('ClusterUnreachable', 'europe')).toContain(`${FIELD}The API server does not respond`);
  });
  await untilRelease(hub, 'shards', 'ReleaseCompleted');
  expect(await readImages(eu)).toEqual(euImages('3'));
});

test('skip passes an unreachable cluster, and retry catches it up once it is back', async () => {
  await deploy('4');
  await untilRelease(hub, 'shards', 'PausedByStage', 'home');
  await withoutEu(async () => {
    await passFirstStage();
    await untilRelease(hub, 'shards', 'ClusterUnreachable', 'europe');
    expect(await hub.holdfast('skip', 'release/shards', '--yes')).toContain('Skipped cluster eu');
    await untilRelease(hub, 'shards', 'ReleaseCompleted');
  });
  await expect.poll(() => messageAt('ReleaseCompleted')).toContain('eu/gamestatefulset/world');
  expect(await readImages(eu)).toEqual(euImages('3'));
  await hub.holdfast('retry', 'release/shards');
  await expect.poll(() => readImages(eu)).toEqual(euImages('4'));
  await untilRelease(hub, 'shards', 'ReleaseCompleted');
});

test('the token is in no history, status, event or log', async () => {
  const history = await hub.temporal.workflow
    .getHandle(releaseId({ namespace: 'default', name: 'shards' }))
    .fetchHistory();
  const texts = [
    historyText(history),
    await hub.kubectl('get', 'releases,events', '--output=json'),
    readFileSync(join(hub.stack.dir, 'logs', 'controller.log'), 'utf8'),
  ];
  expect(texts[0]).toContain('eu/gamestatefulset/world');
  for (const text of texts) expect(text).not.toContain(account.token);
});

test('a Release that is deleted after its Secret still tells the members that wait in the other cluster', async () => {
  await deploy('5');
  await untilRelease(hub, 'shards', 'PausedByStage', 'home');
  await hub.kubectl('delete', 'secret', 'eu');
  const unavailable = async () => (await hub.get('release/shards')).status.unavailableClusters;
  await expect.poll(unavailable).toMatchObject([{ name: 'eu', reason: 'SecretMissing' }]);
  await hub.kubectl('delete', 'release/shards');
  const told = async () => {
    const { items } = await eu.get('events', '--field-selector=reason=ReleaseDeleted');
    return items.map(({ involvedObject }: { involvedObject: { name: string } }) => involvedObject.name);
  };
  await expect.poll(told).toEqual(['web', 'world']);
  expect(await readImages(eu)).toEqual(euImages('4'));
});
