/** Schedules and runs the pods. The processes of a lost node go on, and report nothing. */
import { isTerminal, isTerminating, revisionNameOf } from '../../../core/pods/predicates.ts';
import { hasWorldLock } from '../../../core/pods/world-lock.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { taskIdOf, taskSecretName } from '../../../core/restic/pod.ts';
import { RESTIC_REPORT_ANNOTATION, type ResticReport, TASK_FILE } from '../../../core/restic/protocol.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodeBackups, pods, secrets } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import { NAMESPACE } from './manifests.ts';
import { backUp, restore, type Steps } from './restic.ts';
import type { Process } from './world.ts';

export type Restic = Process & { steps: Steps; unsent?: ResticReport };

const SAVE_CHANCE = 0.5;

export function advancePod(cluster: Cluster, pod: Pod) {
  const { api, games, restics } = cluster;
  const { metadata, spec } = pod;
  const { uid = '' } = metadata;
  if (isTerminating(pod) && (spec.nodeName === undefined || isTerminal(pod)))
    return void api.delete(pods, metadata, { gracePeriodSeconds: 0 });
  if (spec.nodeName === undefined) return schedule(cluster, pod);
  const process = games.get(uid) ?? restics.get(uid);
  if (cluster.isLost(spec.nodeName)) {
    if (process && isTerminating(pod)) process.isGivenUp = true;
  } else if (isTerminating(pod)) {
    if (process === undefined) api.update(pods, metadata, { status: { phase: 'Failed' } });
  } else if (process === undefined && !isTerminal(pod) && cluster.claim) {
    const started = { pod: metadata.name, podUid: uid, node: spec.nodeName };
    if (metadata.labels?.[BACKUP_LABEL]) startRestic(cluster, pod, started);
    else startGame(cluster, pod, started);
  }
}

function schedule(cluster: Cluster, { metadata }: Pod) {
  const { claim, localNode } = cluster;
  const nodeName = cluster.random.pick(cluster.listReadyNodes().filter((name) => (localNode ?? name) === name));
  if (nodeName && claim && !isTerminating(claim)) cluster.api.update(pods, metadata, { spec: { nodeName } });
}

function startGame(cluster: Cluster, pod: Pod, process: Process) {
  const { api } = cluster;
  const game = { ...process, revision: revisionNameOf(pod)!, isSaving: true, isUnseen: !hasWorldLock(pod) };
  const container = { name: 'game', imageID: '', containerID: `game://${api.version}`, state: { running: {} } };
  api.update(pods, pod.metadata, { status: { phase: 'Running', containerStatuses: [container] } });
  cluster.games.set(process.podUid, game);
  cluster.world.startGame(game);
}

function startRestic(cluster: Cluster, pod: Pod, process: Process) {
  const { api } = cluster;
  const secret = api.find(secrets, { namespace: NAMESPACE, name: taskSecretName(taskIdOf(pod)!) });
  if (secret === undefined) return;
  const task = JSON.parse(atob(secret.data![TASK_FILE]!));
  const restic = process as Restic;
  const owner = () => api.get(computeNodeBackups, { namespace: NAMESPACE, name: pod.metadata.labels![BACKUP_LABEL]! });
  restic.steps = task.kind === 'WorldBackup' ? backUp(cluster, task) : restore(cluster, task, restic, owner());
  cluster.restics.set(process.podUid, restic);
  api.update(pods, pod.metadata, { status: { phase: 'Running' } });
}

/** A process notices the deletion of its pod only at one of its next steps. */
function mustEnd(cluster: Cluster, process: Process) {
  const pod = cluster.findPod(process);
  return !cluster.isLost(process.node) && (pod === undefined || isTerminating(pod));
}

export function advanceProcess(cluster: Cluster, process: Process) {
  const { random, world } = cluster;
  const game = cluster.games.get(process.podUid);
  const restic = cluster.restics.get(process.podUid);
  const isEnding = mustEnd(cluster, process);
  // This game saves at SIGTERM even if its saving is off, and may take several steps for that.
  if (game && (isEnding || (game.isSaving && random.chance(SAVE_CHANCE)))) world.save(game);
  if (isEnding && random.chance(0.6)) cluster.kill(process);
  else if (restic) advanceRestic(cluster, restic);
}

function advanceRestic(cluster: Cluster, restic: Restic) {
  const report = restic.steps.next().value ?? restic.unsent!;
  restic.unsent = report;
  const pod = cluster.findPod(restic);
  if (pod === undefined || cluster.isLost(restic.node)) return;
  const phase = { succeeded: 'Succeeded', failed: 'Failed' }[report.state as string];
  const metadata = { annotations: { [RESTIC_REPORT_ANNOTATION]: JSON.stringify(report) } };
  cluster.api.update(pods, pod.metadata, { metadata, status: { phase } });
  if (phase) cluster.kill(restic);
}
