/** Releases the pods that a PlayerGuard no longer selects, and withdraws the HookRuns that they leave. */

import { hasDeletedOwner } from '../../activities/guards/read.ts';
import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isRestartRequested } from '../../core/admission/requests.ts';
import { planDisowned, planUnguard } from '../../core/guards/pods.ts';
import { DEPENDENCY, guardNameOf, listDependents, listGuards, nativeOwnerOf } from '../../core/guards/select.ts';
import { findGuardedGrace } from '../../core/pods/grace-period.ts';
import { findTaintEvictionMs } from '../../core/pods/node-taints.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listLabeled, listRemovalRuns } from '../players/servers.ts';
import type { Key } from '../reconcile-loop.ts';
import { settleEach } from '../settle.ts';
import { type GuardPorts, lingersMs, patchPod, withdraw } from './ports.ts';
import { listSelected } from './read.ts';

export async function unguardPods(ports: GuardPorts, key: Key, signal: AbortSignal): Promise<void> {
  const { guardStores, watched } = ports;
  const guards = guardStores.guards.in(key.namespace).list();
  const guard = guardStores.guards.get(key);
  const labeled = listLabeled(guardStores, key);
  const isDependency = key.name === DEPENDENCY;
  const left = labeled.filter(
    (pod) => listGuards(guards, pod).length === 0 && !(isDependency && listDependents(guards, pod).length > 0),
  );
  await settleEach(left, async (pod) => {
    const mayBeRenamed = guard !== undefined && nativeOwnerOf(pod) !== undefined;
    if (mayBeRenamed && (lingersMs(ports, guard) > 0 || (await hasDeletedOwner(ports.client, pod, signal)))) return;
    await withdraw(ports, listRemovalRuns(ports.stores, pod).filter(guardNameOf), signal);
    const { uid, resourceVersion } = pod.metadata;
    const node = ports.stores.nodes.get({ name: pod.spec.nodeName ?? '' });
    const isNeeded = listDependents(guards, pod).length > 0;
    // A stop that was waiting goes ahead, and nobody else would repeat these.
    if (
      !isNeeded &&
      nativeOwnerOf(pod) &&
      isActive(pod) &&
      (isRestartRequested(pod) || findTaintEvictionMs(pod, node) <= ports.nowMs())
    )
      return void (await ports.client.delete(pods, pod.metadata, {
        uid,
        resourceVersion,
        gracePeriodSeconds: findGuardedGrace(pod),
        signal,
      }));
    const patch = nativeOwnerOf(pod) ? planUnguard(pod, isNeeded) : planDisowned(pod, guard !== undefined);
    await patchPod(ports, pod, patch, signal);
  });
  if (guard !== undefined && watched === undefined) return;
  const selected = guard && watched ? listSelected(watched, guard.spec.selector).filter(isActive) : [];
  await withdraw(ports, listLeftOverRuns(ports, key, selected), signal);
}

/** A review can create a run just as its pod loses its guard, and the cache may lack a run at that moment. */
function listLeftOverRuns(
  { stores, guardStores }: GuardPorts,
  { namespace, name }: Key,
  selected: readonly Pod[],
): HookRun[] {
  const isGuardedPod = (uid?: string): boolean =>
    guardStores.pods.in(namespace).getByUid(uid) !== undefined || selected.some(({ metadata }) => metadata.uid === uid);
  const runs = stores.hookRuns.in(namespace).list();
  return runs.filter((run) => guardNameOf(run) === name && isRemovalRun(run) && !isGuardedPod(controllerOf(run)?.uid));
}
