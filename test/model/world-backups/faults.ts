/** What goes wrong. Each fault returns a false value if it does not apply, and a function if it must be ended. */
import { awaitsBackup, isActive, isTerminating } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { REPOSITORY_LABEL, RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { computeNodeBackups, nodes, persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import { CLAIM } from './manifests.ts';
import type { Action } from './users.ts';

const findRestic = ({ restics }: Cluster) => [...restics.values()].at(-1);
const findGame = ({ games }: Cluster) => [...games.values()].at(-1);

function setFor<T extends object>(object: T, during: Partial<T>, after: Partial<T>) {
  Object.assign(object, during);
  return () => Object.assign(object, after);
}

/** Kubernetes deletes the pods of such a node after a while. Their processes go on, unless it has lost its power. */
function loseNode(cluster: Cluster, end: 'returns' | 'is deleted') {
  const { api, random } = cluster;
  const name = (findRestic(cluster) ?? findGame(cluster))?.node ?? cluster.localNode;
  if (name === undefined || api.list(nodes).length > cluster.listReadyNodes().length || cluster.isLost(name))
    return false;
  const listProcesses = () => cluster.listProcesses().filter(({ node }) => node === name);
  const powerOff = () => listProcesses().map((process) => cluster.kill(process));
  cluster.setReady(name, false);
  if (random.chance(0.4)) powerOff();
  if (random.chance(0.7))
    for (const pod of api.list(pods)) if (pod.spec.nodeName === name) api.delete(pods, pod.metadata);
  if (end === 'returns') return () => cluster.setReady(name, true);
  return () => {
    if (random.chance(0.6)) powerOff();
    for (const process of listProcesses()) process.isDeclaredDead = true;
    api.delete(nodes, { name });
    cluster.addNode();
    if (cluster.localNode === name && cluster.claim) api.delete(persistentVolumeClaims, CLAIM);
    return powerOff;
  };
}

export const FAULTS = {
  'the controller is killed'({ controller }) {
    controller.isUp = false;
    return () => Object.assign(controller, { isUp: true }).catchUp();
  },
  'a response is lost': ({ controller }) => Object.assign(controller, { losesNextResponse: true }),
  'the cache of backups lags'({ controller }) {
    controller.caches.find(({ name }) => name === computeNodeBackups.plural)!.isLagging = true;
    return () => controller.catchUp();
  },
  'a cache lags'({ controller, random }) {
    random.pick(controller.caches)!.isLagging = true;
    return () => controller.catchUp();
  },
  'the restic pod is deleted'({ api }) {
    const [pod] = api.list(pods, { labelSelector: REPOSITORY_LABEL });
    return pod && api.delete(pods, pod.metadata);
  },
  'restic fails'(cluster) {
    const restic = findRestic(cluster);
    const pod = restic && !cluster.isLost(restic.node) && cluster.findPod(restic);
    if (!pod) return false;
    const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify({ state: 'failed', reason: 'ResticFailed' }) };
    // Without a report, it was killed.
    if (cluster.random.chance(0.7)) cluster.api.update(pods, pod.metadata, { metadata: { annotations } });
    cluster.kill(restic);
    return true;
  },
  'the next restore fails'(cluster) {
    cluster.failsNextRestore = true;
    return true;
  },
  'the node is lost and returns': (cluster) => loseNode(cluster, 'returns'),
  'the node is lost and deleted': (cluster) => loseNode(cluster, 'is deleted'),
  'the repository breaks': (cluster) => setFor(cluster, { isRepositoryBroken: true }, { isRepositoryBroken: false }),
  'hooks fail': (cluster) => setFor(cluster, { hooks: 'fail' }, { hooks: 'pass' }),
  'hooks hang': (cluster) => setFor(cluster, { hooks: 'hang' }, { hooks: 'pass' }),
  'the backup is deleted'({ api, world, listBackups }) {
    const backup = listBackups().findLast((each) => !isTerminating(each) && (!isSettled(each) || lockOf(each)));
    // Only these locks protect something that no finalizer does.
    if (backup && lockOf(backup) && (backup.spec.atStop ?? backup.spec.stop?.revisions)) world.isUnlocked = true;
    return backup && api.delete(computeNodeBackups, backup.metadata);
  },
  'the game crashes'(cluster) {
    const game = findGame(cluster);
    if (game) cluster.kill(game);
    return game;
  },
  'the server is force-deleted'({ api, games, listServers }) {
    const pod = listServers().find(isActive) ?? listServers()[0];
    const game = games.get(pod?.metadata.uid ?? '');
    if (game && !awaitsBackup(pod!)) game.isDeclaredDead = true;
    return pod && api.delete(pods, pod.metadata, { gracePeriodSeconds: 0 });
  },
  'the claim is deleted': ({ api, claim }) => claim && api.delete(persistentVolumeClaims, CLAIM),
} satisfies Record<string, Action>;
