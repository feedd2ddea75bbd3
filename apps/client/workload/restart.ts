/** `holdfast restart`. It is a Command, so it needs no right to edit anything. */

import { buildRestartPatch } from '../../../core/commands/restart.ts';
import { deploymentNameOf } from '../../../core/deployment/replica-sets.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { DEPENDENCY, guardNameOf, isGuarded, listDependents } from '../../../core/guards/select.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { findRestartRefusal } from '../../../core/workload/restart.ts';
import { API_GROUP } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { COMMAND_TARGETS, playerGuards, pods } from '../../../kubernetes/resource-types.ts';
import { canI } from '../../../kubernetes/self-review.ts';
import { type CommandRequest, createCommand, submitCommand } from '../commands/submit.ts';
import { readWorkload } from './adapters.ts';
import { editTemplate, listHolds, type TemplateEdit } from './template-edits.ts';
import type { WorkloadKey, WorkloadView } from './view.ts';

export const isServer = (pod: Pod): boolean =>
  isGuarded(pod) || controllerOf(pod)?.apiVersion.startsWith(`${API_GROUP}/`) === true;

/** Reads all pods before any is changed, so that a typo stops nothing. @throws UserFacingError */
export const readServers = (
  client: KubernetesClient,
  namespace: string,
  names: readonly string[],
  workload?: string,
): Promise<Pod[]> =>
  Promise.all(
    [...new Set(names)].map(async (name) => {
      const pod = await findObject(client, pods, { namespace, name });
      if (pod === undefined) throw new UserFacingError(`Pod ${name} does not exist in namespace ${namespace}`);
      const { kind, name: owner } = controllerOf(pod) ?? {};
      if (workload !== undefined && workload !== (kind === 'ReplicaSet' ? deploymentNameOf(pod) : owner))
        throw new UserFacingError(`Pod ${name} does not belong to ${workload}`);
      if (isServer(pod)) return pod;
      throw new UserFacingError(
        `Pod ${name} belongs to no GameDeployment, GameStatefulSet or PlayerGuard: use kubectl delete pod`,
      );
    }),
  );

export interface RestartOptions {
  reason?: string;
  dryRun?: boolean;
}

/** A Command that no controller takes is withdrawn, so that it cannot act long after its sender has given up. */
export async function sendRestart(
  client: KubernetesClient,
  request: Omit<CommandRequest, 'verb'>,
  { reason, dryRun }: RestartOptions,
): Promise<string> {
  const { namespace, target, pod } = request;
  const { group, plural: resource } = COMMAND_TARGETS[target.kind];
  // Nobody has looked at each server of a whole guard.
  const mayOverride = target.kind === 'PlayerGuard' ? pod !== undefined : pod === undefined;
  const override =
    mayOverride && (await canI(client, { verb: 'patch', group, resource, namespace, name: target.name }));
  const command = { ...request, verb: 'restart', reason, override: override || undefined } as const;
  if (dryRun) return await createCommand(client, command, { dryRun }).then(() => '');
  return (await submitCommand(client, command, { withdraws: true })).message ?? '';
}

/** The Command for one server. A pod that guards only depend on is restarted through one of them. */
export async function toPodRequest(client: KubernetesClient, pod: Pod): Promise<Omit<CommandRequest, 'verb'>> {
  const { namespace = '', name, uid } = pod.metadata;
  const [label, owner] = [isGuarded(pod) ? guardNameOf(pod) : undefined, controllerOf(pod)];
  const guards = label === DEPENDENCY ? (await client.list(playerGuards, { namespace })).items : [];
  const guard = listDependents(guards, pod)[0]?.metadata.name ?? label;
  const target = guard === undefined ? { kind: owner?.kind, name: owner?.name } : { kind: 'PlayerGuard', name: guard };
  return { namespace, target: target as CommandRequest['target'], pod: name, podUid: uid };
}

export async function restartPod(
  client: KubernetesClient,
  pod: Pod,
  options: RestartOptions,
): Promise<'deleted' | 'requested'> {
  if (isTerminating(pod)) return 'deleted';
  await sendRestart(client, await toPodRequest(client, pod), options);
  return 'requested';
}

/** `check` may throw to stop it. Holdfast may not edit a plain Deployment, so that gets the user's own patch. */
export async function restartWorkload(
  client: KubernetesClient,
  key: WorkloadKey,
  { inPlace, check, ...options }: RestartOptions & { inPlace?: boolean; check?(workload: WorkloadView): void },
): Promise<{ workload: WorkloadView; holds: string[]; warnings: string[] }> {
  const edit = (workload: WorkloadView): TemplateEdit => {
    const refusal = findRestartRefusal(workload);
    if (refusal !== undefined) throw new UserFacingError(refusal);
    const body = buildRestartPatch(workload, { inPlace }, Date.now());
    check?.(workload);
    return { patch: mergePatch({ uid: workload.metadata.uid }, body), changes: [] };
  };
  const { kind, namespace, name } = key;
  if (kind === 'Deployment') return await editTemplate(client, key, edit, { dryRun: options.dryRun ?? false });
  const { workload } = await readWorkload(client, key);
  edit(workload);
  await sendRestart(client, { namespace, target: { kind, name }, inPlace }, options);
  return { workload, holds: listHolds(workload), warnings: [] };
}
