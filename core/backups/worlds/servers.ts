/** Reads the pods that write to a claim. */
import { API_GROUP } from '../../../crds/api.ts';
import type { RecordedServer } from '../../../crds/compute/world-backup.ts';
import type { Container, Pod } from '../../../crds/kubernetes.ts';
import { deploymentNameOf } from '../../deployment/replica-sets.ts';
import { isGuarded } from '../../guards/select.ts';
import { containerStatusOf } from '../../pods/containers.ts';
import { isTerminal, revisionNameOf } from '../../pods/predicates.ts';
import { listWorlds, listWritableMounts } from '../../pods/worlds.ts';
import { REPOSITORY_LABEL } from '../../restic/protocol.ts';
import { shortHash } from '../../util/hash.ts';
import { controllerOf } from '../../util/ownership.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';

/** Only for these does Holdfast know the players, and so only these are stopped or get hooks. */
export const isServer = (pod: Pod): boolean =>
  isGuarded(pod) || controllerOf(pod)?.apiVersion.startsWith(`${API_GROUP}/`) === true;

/** The containers come first, and then the init containers. */
function listWritingContainers({ spec }: Pick<Pod, 'spec'>, claim: string): Container[] {
  const worlds = listWorlds(spec).filter(({ kind, name }) => kind === 'claim' && name === claim);
  return [...spec.containers, ...(spec.initContainers ?? [])].filter((container) =>
    worlds.some((world) => listWritableMounts(container, world).length > 0),
  );
}

export const writesToClaim = (pod: Pick<Pod, 'spec'>, claim: string): boolean =>
  listWritingContainers(pod, claim).length > 0;

/** Those that run or may yet start, apart from restic's. */
export const listWriters = (pods: readonly Pod[], claim: string): Pod[] =>
  pods.filter(
    (pod) => !isTerminal(pod) && pod.metadata.labels?.[REPOSITORY_LABEL] === undefined && writesToClaim(pod, claim),
  );

/** Changes whenever a container that writes to the claim restarts. */
export const processOf = (pod: Pod, claim: string): string =>
  shortHash(
    [
      pod.metadata.uid,
      ...listWritingContainers(pod, claim).map(({ name }) => containerStatusOf(pod, name)?.containerID),
    ].join(),
  );

export function workloadOf(pod: Pod): string {
  const deployment = deploymentNameOf(pod);
  const { kind, name } = controllerOf(pod) ?? { kind: 'Pod', name: pod.metadata.name };
  return deployment === undefined ? `${kind}/${name}` : `Deployment/${deployment}`;
}

/** The user of most images that must not run as root. */
const USUAL_USER = 1000;

const toId = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);

/**
 * A container that starts as root can leave files of any user, so root must then read them. Without `runAsUser`, the image
 * decides, which only a recent kubelet reports.
 */
export function readUser(pod: Pick<Pod, 'spec' | 'status'>, claim: string): Omit<RecordedServer, 'workload'> {
  const shared = fieldsOf(pod.spec.securityContext);
  const users = listWritingContainers(pod, claim).map((container) => {
    const context = { ...shared, ...fieldsOf(container.securityContext) };
    const { uid, gid } = fieldsOf(fieldsOf(containerStatusOf(pod as Pod, container.name)?.user).linux);
    return {
      runAsUser: toId(context.runAsUser ?? uid) ?? (context.runAsNonRoot ? USUAL_USER : 0),
      runAsGroup: toId(context.runAsGroup ?? gid),
    };
  });
  const groups = itemsOf(shared.supplementalGroups).flatMap((each) => toId(each) ?? []);
  return {
    ...(users.find(({ runAsUser }) => runAsUser === 0) ?? users[0] ?? { runAsUser: 0 }),
    fsGroup: toId(shared.fsGroup),
    supplementalGroups: groups.length > 0 ? groups.slice(0, 64) : undefined,
  };
}

export function recordServer(pod: Pod, claim: string): RecordedServer {
  const [{ name = '', image } = {}] = listWritingContainers(pod, claim);
  const [, digest] = containerStatusOf(pod, name)?.imageID.split('@') ?? [];
  return {
    workload: workloadOf(pod),
    pod: pod.metadata.name,
    podUid: pod.metadata.uid,
    node: pod.spec.nodeName,
    revision: revisionNameOf(pod),
    image: digest === undefined || image?.includes('@') ? image : `${image}@${digest}`,
    ...readUser(pod, claim),
  };
}
