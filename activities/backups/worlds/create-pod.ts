/** Creates the restic pod of a claim, as its server's user and where its volume is. */

import { type Creator, draftPods } from '../../../core/admission/start-wait.ts';
import type { Site, WorldObservation } from '../../../core/backups/worlds/observation.ts';
import { describeWorldPod } from '../../../core/backups/worlds/pod.ts';
import { isServer, readUser, writesToClaim } from '../../../core/backups/worlds/servers.ts';
import { isLocalTo } from '../../../core/pods/local-worlds.ts';
import { isNodeReady } from '../../../core/pods/predicates.ts';
import { type Backup, compareAge, isOpen } from '../../../core/restic/backup.ts';
import { type ResticPodInput, renderResticPod } from '../../../core/restic/pod.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import type { RecordedServer } from '../../../crds/compute/world-backup.ts';
import type { PodSpec } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { listIfInstalled } from '../../../kubernetes/missing-crds.ts';
import {
  deployments,
  gameDeployments,
  gameStatefulSets,
  persistentVolumes,
  pods,
  type ResourceType,
  statefulSets,
} from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import { prepareAccount } from '../../restic/pods.ts';
import { StepError } from '../../step-runner.ts';
import type { BackupPorts } from '../ports.ts';

type Observed = WorldObservation & { site: Site };

const NO_IMAGE = {
  reason: 'NoImage',
  message: "The controller needs --restic-image with Holdfast's own image. The chart sets it",
};

/** Undefined if the next plan will end the attempt. @throws StepError */
export async function describePod(
  ports: BackupPorts,
  backup: Backup,
  observation: Observed,
): Promise<ResticPodInput | undefined> {
  const { image, local } = ports;
  const { site, source, siblings } = observation;
  const { claim, writers } = site;
  const repository = isOpen(backup) ? observation.repository.object : source?.repository;
  if (image === undefined) throw new StepError(NO_IMAGE);
  if (claim === undefined || repository === undefined) return undefined;
  const pod = writers.find(isServer) ?? writers[0];
  const origin = source?.backup?.status?.snapshot?.world;
  const { server: known } = backup.status;
  const last = siblings.toSorted(compareAge).findLast(({ status }) => status?.server)?.status?.server;
  const node = await findNode(ports, site, (known ?? last)?.node);
  const template = pod || (known && node) ? undefined : await findTemplate(ports, backup, origin?.name);
  const earlier = origin?.server ?? last;
  // A template that names no user leaves that to its image or its cluster. Which server has run last is not known.
  const guess = earlier && {
    ...earlier,
    pod: undefined,
    podUid: undefined,
    node,
    revision: undefined,
    image: undefined,
  };
  const server = known ?? (template?.server.runAsUser ? template.server : (guess ?? template?.server));
  const spec = pod?.spec ?? template?.spec;
  return describeWorldPod({
    backup,
    repository,
    claim,
    siblings,
    writers,
    server,
    spec,
    node: node ?? spec?.nodeName,
    image,
    clusterUid: local.uid,
  });
}

/** A volume that is neither local nor in use is left to the scheduler. `last` is the node of the claim's last server. */
async function findNode(
  { client, stores }: BackupPorts,
  { claim, writers }: Site,
  last?: string,
): Promise<string | undefined> {
  const name = claim?.spec?.volumeName;
  const volume = name ? await findObject(client, persistentVolumes, { name }).catch(unlessForbidden) : undefined;
  const node = stores.nodes
    .list()
    .filter(isNodeReady)
    .find((each) => writers.some(({ spec }) => spec.nodeName === each.metadata.name) || isLocalTo(volume, each));
  // Every node has this path, and only one has the world there.
  const { hostPath, nodeAffinity } = fieldsOf(volume?.spec);
  return node?.metadata.name ?? (hostPath && !nodeAffinity ? last : undefined);
}

/** An installation for a list of namespaces may not read volumes. */
function unlessForbidden(error: unknown): undefined {
  if (!isApiError(error, 'forbidden')) throw error;
}

/** The workload that would mount the claim, or the one of a restore's source. */
async function findTemplate(
  { client }: BackupPorts,
  { metadata: { namespace }, spec }: Backup,
  origin: string | undefined,
): Promise<{ spec: PodSpec; server: RecordedServer } | undefined> {
  const types = [gameStatefulSets, gameDeployments, statefulSets, deployments] as ResourceType<Creator>[];
  const lists = await Promise.all(types.map((type) => listIfInstalled(client, type, { namespace })));
  const drafts = lists.flatMap(({ items }, index) =>
    items.flatMap((creator) => {
      const { kind } = types[index]!;
      return draftPods({ ...creator, kind } as Creator).map((draft) => ({
        ...draft,
        workload: `${kind}/${creator.metadata.name}`,
      }));
    }),
  );
  for (const claim of [spec.claim ?? '', origin ?? '']) {
    const draft = drafts.find((each) => writesToClaim(each, claim));
    if (draft) return { spec: draft.spec, server: { workload: draft.workload, ...readUser(draft, claim) } };
  }
  return undefined;
}

/**
 * Shows that the lock holds: the API server accepts a pod that writes to the claim only with restic's label. Without this, a
 * cluster that lacks the admission policy would start a game on a claim that is being restored. @throws StepError
 */
export async function assertLocked({ client }: BackupPorts, input: ResticPodInput): Promise<void> {
  const { namespace = '' } = input.repository.metadata;
  await prepareAccount(client, input.repository);
  const { data } = input;
  const volumeMounts = data?.volumeMounts.map((mount) => ({ ...mount, readOnly: false })) ?? [];
  const probe = { ...input, name: `${input.name}-probe`, data: data && { ...data, volumeMounts } };
  const isRefused = await withLimitRanges(
    client,
    namespace,
    async (limitRanges) => {
      const pod = renderResticPod(probe, limitRanges);
      await ensure(client, pods, pod, { dryRun: true });
      const { [REPOSITORY_LABEL]: _, ...labels } = pod.metadata.labels ?? {};
      return await ensure(client, pods, { ...pod, metadata: { ...pod.metadata, labels } }, { dryRun: true }).then(
        () => false,
        (error: unknown) => unlessForbidden(error) ?? true,
      );
    },
    'The restic pod',
  );
  if (!isRefused)
    throw new StepError({
      reason: 'LockNotEnforced',
      message:
        'The admission policy holdfast-locked-claims does not keep pods off the claim. Upgrade the chart, or run holdfast install',
    });
}
