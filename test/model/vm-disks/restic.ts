/** The restic pods. A listing and its retention run the agent's own code, on a bucket in memory. */
import { createHash } from 'node:crypto';
import type { TaskContext } from '../../../apps/restic/context.ts';
import { list } from '../../../apps/restic/list.ts';
import { taskIdOf, taskSecretName } from '../../../core/restic/pod.ts';
import {
  type BackupTask,
  DAMAGED,
  type ListTask,
  RESTIC_REPORT_ANNOTATION,
  RESTORES_LABEL,
  type ResticReport,
  type ResticTask,
  type RestoreTask,
  SNAPSHOT_SOURCE_ANNOTATION,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { dataDiskFile, RECORD_VERSION, ROOT_FILE, snapshotHost, snapshotTags } from '../../../core/restic/record.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodes, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { REPOSITORY_ID } from '../../support/fixtures/repository-listings.ts';
import { annotate, mount, readAnnotation } from './agents.ts';
import type { Cluster } from './cluster.ts';
import { checkExpiry } from './invariants.ts';

export async function runResticPod(cluster: Cluster, pod: Pod) {
  const secret = cluster.api.find(secrets, { ...pod.metadata, name: taskSecretName(taskIdOf(pod)!) });
  if (secret === undefined) return;
  const task: ResticTask = JSON.parse(atob(secret.data![TASK_FILE]!));
  let report: ResticReport;
  if (task.kind === 'List') report = await listBucket(cluster, task);
  else report = task.kind === 'Backup' ? backUp(cluster, pod, task) : restore(cluster, pod, task as RestoreTask);
  annotate(cluster, pod, RESTIC_REPORT_ANNOTATION, report);
  const phase = { succeeded: 'Succeeded', failed: 'Failed' }[report.state as string];
  if (phase) cluster.api.update(pods, pod.metadata, { status: { phase } });
}

function backUp({ world, name: cluster }: Cluster, pod: Pod, task: BackupTask): ResticReport {
  if (!readAnnotation(pod, SNAPSHOT_SOURCE_ANNOTATION)) return { state: 'waiting', readerKey: 'key' };
  const { data, files: dataFiles, at: takenAt } = world.sent.get(task.id)!;
  const id = createHash('sha256').update(task.id).digest('hex');
  const names = [ROOT_FILE, ...(task.record.vm.dataDiskFiles ?? []).map(dataDiskFile)];
  const files = names.map((name) => ({ name, virtualBytes: 2 ** 30 }));
  const record = { ...task.record, version: RECORD_VERSION, attempt: task.id, takenAt, files };
  world.bucket.set(id, { id, record, data, files: dataFiles, cluster });
  world.log(`    ${cluster}: stored ${record.backup} (${data})`);
  return { state: 'succeeded', snapshot: { id, record } };
}

function restore(
  cluster: Cluster,
  pod: Pod,
  { snapshot: id, restoreId, root, dataFiles = [] }: RestoreTask,
): ResticReport {
  const snapshot = cluster.world.bucket.get(id);
  if (snapshot === undefined) return { state: 'failed', reason: 'SnapshotMissing' };
  const { namespace, labels } = pod.metadata;
  const { replaced } = cluster.world.guestOf(
    cluster.api.get(computeNodes, { namespace, name: labels![RESTORES_LABEL]! }),
  );
  if (replaced) cluster.world.seen.push(`a restore in place ${snapshot.isDamaged ? 'met damage' : 'succeeded'}`);
  if (snapshot.isDamaged) return { state: 'failed', reason: DAMAGED };
  if (!root && dataFiles.length === 0) return { state: 'succeeded', kept: [] };
  const volume = mount(cluster, pod);
  for (const name of dataFiles) volume.files = { [name]: snapshot.files?.[name] ?? '', ...volume.files };
  if (root && volume.data === undefined) Object.assign(volume, { data: snapshot.data, restoredBy: restoreId });
  cluster.world.seen.push(snapshot.cluster === cluster.name ? 'a disk was restored' : 'a disk was restored elsewhere');
  return { state: 'succeeded', kept: volume.restoredBy === restoreId ? [] : [ROOT_FILE] };
}

async function listBucket(cluster: Cluster, task: ListTask): Promise<ResticReport> {
  const run = (args: string[]) => Promise.resolve(runRestic(cluster, args));
  const attempt = async (args: string[]) => ({ code: 0, stdout: await run(args) });
  const listing = await list(task, REPOSITORY_ID, { restic: { run, attempt } } as unknown as TaskContext);
  const damaged = [...cluster.world.bucket.values()].flatMap(({ id, isDamaged }) => (isDamaged ? id : []));
  return { state: 'succeeded', listing: { ...listing, damaged: listing.damaged && damaged } };
}

/** Returns the output. The other commands succeed without any. */
function runRestic(cluster: Cluster, [command, ...args]: string[]) {
  const { bucket } = cluster.world;
  const named = args.flatMap((id) => bucket.get(id) ?? []);
  if (command === 'list' && args[0] === 'snapshots') return [...bucket.keys()].join('\n');
  if (command === 'dump') return JSON.stringify(named[0]!.record);
  if (command === 'snapshots' && !args.some((flag) => flag.startsWith('--tag')))
    return JSON.stringify(
      [...bucket.values()].map(({ id, record }) => {
        return { id, time: record.takenAt, hostname: snapshotHost(record.vm), tags: snapshotTags(record), paths: [] };
      }),
    );
  for (const snapshot of command === 'forget' ? named : []) {
    bucket.delete(snapshot.id);
    checkExpiry(cluster, snapshot);
  }
  return '';
}
