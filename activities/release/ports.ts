/** What the activities and the controller of Releases depend on, and the planner's input from their caches. */

import type { ReleaseInput } from '../../core/release/draft.ts';
import { toMember } from '../../core/release/member.ts';
import type { ClusterView, Member, MemberObjects, ReleaseKey } from '../../core/release/types.ts';
import { applyDeadline } from '../../core/release/vm-member.ts';
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import type { Release, ReleaseCluster } from '../../crds/release/release.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { listControlled, type RecorderPorts } from '../ports.ts';
import type { CommandHistoryPorts } from '../repeated-command.ts';
import type { MemberCluster, MemberClusters } from './clusters/types.ts';

export interface ReleasePorts
  extends CommandHistoryPorts,
    Pick<RecorderPorts, 'client' | 'recorder' | 'nowMs' | 'log'> {
  stores: Pick<RecorderPorts['stores'], 'hookRuns' | 'hookTemplates'>;
  releases: StoreReader<Release>;
  memberClusters: MemberClusters;
}

export const keyOf = ({ metadata: { namespace = '', name } }: Release): ReleaseKey => ({ namespace, name });

const MEMBER_NAMESPACE_INDEX = 'memberNamespace';

export const releaseClusterIndexes = {
  [MEMBER_NAMESPACE_INDEX]: ({ metadata: { namespace = '' }, spec: { clusters = [] } }: Release): string[] => [
    ...new Set([namespace, ...clusters.map((cluster) => cluster.namespace ?? namespace)]),
  ],
};

/**
 * The connections of Releases to a namespace of this name, in any cluster. Any editor can write the name into a Release,
 * so only what a connection has read shows that the Release has access.
 */
export const listReaching = (
  ports: Pick<ReleasePorts, 'releases' | 'memberClusters'>,
  namespace: string,
): { release: string; cluster: MemberCluster }[] =>
  ports.releases.byClusterIndex(MEMBER_NAMESPACE_INDEX, namespace).flatMap((release) => {
    const clusters = connectRelease(ports, release);
    return [...clusters.values()].map((cluster) => ({ release: release.metadata.name, cluster }));
  });

export const connectRelease = (
  ports: Pick<ReleasePorts, 'memberClusters'>,
  release: Release,
): Map<string, MemberCluster> =>
  connect(ports, keyOf(release).namespace, release.spec.clusters, release.status?.knownHosts);

/** By name, with the local cluster first. */
export function connect(
  { memberClusters }: Pick<ReleasePorts, 'memberClusters'>,
  releaseNamespace: string,
  clusters: ReleaseCluster[] = [],
  known: { secret: string; hosts: string[] }[] = [],
): Map<string, MemberCluster> {
  return new Map([
    [LOCAL_CLUSTER, memberClusters.get({ releaseNamespace })],
    ...clusters.map(({ name, kubeconfigSecret, hosts, namespace = releaseNamespace }): [string, MemberCluster] => [
      name,
      memberClusters.get({
        releaseNamespace,
        remote: {
          kubeconfigSecret,
          hosts,
          namespace,
          knownHosts: known.find(({ secret }) => secret === kubeconfigSecret)?.hosts,
        },
      }),
    ]),
  ]);
}

export function readInput(ports: ReleasePorts, release: Release): ReleaseInput {
  const { hookRuns, hookTemplates } = ports.stores;
  const { namespace, name } = keyOf(release);
  const nowMs = ports.nowMs();
  const clusters = [...connectRelease(ports, release)].map(([clusterName, cluster]): ClusterView => {
    const { state, address, hosts } = cluster;
    const members = state.state === 'ready' ? readMembers(clusterName, cluster, name) : [];
    const memberNamespace = release.spec.clusters?.find((each) => each.name === clusterName)?.namespace ?? namespace;
    const canSurvey = state.state === 'ready' && ports.releases.in(namespace).isSynced;
    const neighbors = canSurvey
      ? listReaching(ports, memberNamespace).filter((each) => each.cluster.address === address)
      : [];
    const survey = canSurvey ? cluster.survey([name, ...neighbors.map((each) => each.release)]) : undefined;
    return {
      ...state,
      name: clusterName,
      address,
      hosts,
      survey,
      members: members.map((member) => applyDeadline(member, nowMs, release.status)),
    };
  });
  return {
    release,
    clusters,
    hookRuns: listControlled(hookRuns, release),
    findHookTemplate: (template) => hookTemplates.get({ namespace, name: template }),
    nowMs,
  };
}

/**
 * Each change of one member causes a plan, which would otherwise compare the templates of all Deployments again. A
 * cluster returns the same `MemberObjects` until one of them changes.
 */
const judged = new WeakMap<MemberObjects, Member>();

export function readMembers(clusterName: string, cluster: MemberCluster, release: string): Member[] {
  return cluster.members(release).map((objects) => {
    const known = judged.get(objects);
    if (known?.cluster === clusterName) return known;
    const member = toMember(clusterName, objects);
    judged.set(objects, member);
    return member;
  });
}
