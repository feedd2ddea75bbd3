/** The workload of the world: Holdfast's planner for a GameStatefulSet, or a Deployment with the leader's part of its guard. */

import { isRestartRequested } from '../../../core/admission/requests.ts';
import { awaitsBackup, isActive, isTerminal, isTerminating, revisionNameOf } from '../../../core/pods/predicates.ts';
import { hasWorldLock } from '../../../core/pods/world-lock.ts';
import { lockOf, refuses } from '../../../core/restic/claim-lock.ts';
import { findBackupHold, planBackupKeys } from '../../../core/restic/on-stop.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import { type Kind, REPOSITORY, serverKeys, serverPod } from './manifests.ts';
import { NEW, OLD } from './world.ts';

export class Owner {
  revision = OLD;
  replicas = 1;
  hasPlayers = false;
  readonly kind: Kind;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, kind: Kind) {
    this.#cluster = cluster;
    this.kind = kind;
  }

  get #repository() {
    return this.#cluster.world.hasBackupOnStop ? REPOSITORY : undefined;
  }

  act() {
    const { api, controller } = this.#cluster;
    const servers = this.#cluster.listServers();
    const active = servers.find(isActive);
    for (const pod of servers) if (isTerminal(pod) && !isTerminating(pod)) api.delete(pods, pod.metadata);
    if (active === undefined) this.#create(servers);
    // The webhook refuses a stop while the controller is down.
    else if (controller.isUp) this.#stop(this.#label(active));
  }

  #label(pod: Pod) {
    const { api, games } = this.#cluster;
    const patch = (metadata: Record<string, unknown>) => api.patch(pods, pod.metadata, mergePatch({}, { metadata }));
    if (!hasWorldLock(pod)) patch(serverKeys(this.kind, pod));
    const game = games.get(pod.metadata.uid!);
    if (game) game.isUnseen = false;
    const isPending = () => revisionNameOf(pod) !== this.revision || (this.hasPlayers && isRestartRequested(pod));
    const keys = planBackupKeys(pod, this.#repository, isPending);
    return Object.keys(keys).length > 0 ? patch(keys) : api.get(pods, pod.metadata);
  }

  #stop(pod: Pod) {
    // The rule of `findLockBlocker`.
    const isLocked =
      this.kind === 'GameStatefulSet' &&
      this.#cluster.listLocks().some((each) => lockOf(each) !== 'all' && refuses(each, this.revision));
    const isUpdate =
      revisionNameOf(pod) !== this.revision && !isLocked && findBackupHold(pod, this.#repository) === undefined;
    const hasPlayers = this.hasPlayers && this.#cluster.games.has(pod.metadata.uid!);
    if (!hasPlayers && (isUpdate || isRestartRequested(pod) || this.replicas === 0))
      this.#cluster.api.delete(pods, pod.metadata);
  }

  #create(servers: Pod[]) {
    const cluster = this.#cluster;
    const isOrdinal = this.kind === 'GameStatefulSet';
    // The rule of deploy/manifests/world-policy.ts.
    const holdsWorld = (pod: Pod) => hasWorldLock(pod) && (awaitsBackup(pod) || !cluster.isLost(pod.spec.nodeName));
    if (this.replicas === 0 || (isOrdinal ? servers.length > 0 || !cluster.controller.isUp : servers.some(holdsWorld)))
      return;
    // As in core/workload/plan/claim-locks.ts, only the lock of a failure makes the planner choose another revision.
    const mayFallBack = isOrdinal && cluster.listLocks('only').length > 0;
    const revision = [this.revision, ...(mayFallBack ? [OLD, NEW] : [])].find((each) => !cluster.refuses(each));
    if (revision === undefined) return;
    const pod = cluster.api.create(pods, serverPod(this.kind, revision, cluster.api.version));
    if (isOrdinal) this.#label(pod);
  }
}
