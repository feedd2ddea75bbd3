/** Carries out the Command `restart` for a game workload, a guard or one of their servers. */

import type { Ports } from '../../activities/ports.ts';
import { buildRestartRequest, findRestartRequester } from '../../core/admission/requests.ts';
import { createdAtMs } from '../../core/commands/lifetime.ts';
import { buildRestartPatch, describeRestart, requesterOf } from '../../core/commands/restart.ts';
import { UserFacingError } from '../../core/errors.ts';
import { findGuard, listDependents } from '../../core/guards/select.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { lastRequestOf } from '../../core/pods/stop-request.ts';
import { toRecord } from '../../core/records/build.ts';
import { findBackupHold } from '../../core/restic/on-stop.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { RELEASE_LABEL } from '../../core/well-known-keys.ts';
import { findRestartRefusal } from '../../core/workload/restart.ts';
import type { Command } from '../../crds/command.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { COMMAND_TARGETS, playerGuards, pods } from '../../kubernetes/resource-types.ts';
import { settleEach } from '../settle.ts';
import { ExpiredError, type StoredCommand } from './sender.ts';

export type RestartPorts = Pick<Ports, 'client' | 'nowMs' | 'storeRecord'>;

/** Each attempt makes the same writes. Returns what was done. @throws UserFacingError, ExpiredError, ApiError */
export async function restart(ports: RestartPorts, stored: StoredCommand): Promise<string> {
  const { client, storeRecord } = ports;
  const command = stored.current;
  const { metadata, spec } = command;
  const owner = { ...spec.target, namespace: metadata.namespace ?? '' };
  const target = await findObject(client, COMMAND_TARGETS[owner.kind], owner);
  if (target === undefined || target.metadata.uid !== stored.targetUid)
    throw new UserFacingError(`${owner.kind} ${owner.name} has been deleted`);
  const isOfServers = spec.pod !== undefined || owner.kind === 'PlayerGuard';
  const message = await (isOfServers
    ? restartServers(ports, stored, target as GameWorkload | PlayerGuard)
    : restartWorkload(ports, stored, target as GameWorkload));
  await storeRecord?.(toRecord(metadata.uid ?? '', { ...owner, pod: spec.pod, request: describeRestart(spec) }));
  return message;
}

async function restartWorkload(ports: RestartPorts, stored: StoredCommand, workload: GameWorkload): Promise<string> {
  const command = stored.current;
  const done = `${workload.kind.toLowerCase()}/${workload.metadata.name} restarted`;
  if (lastRequestOf(workload) === command.metadata.name) return done;
  if (stored.isExpired()) throw new ExpiredError();
  const refusal = findRestartRefusal(workload);
  if (refusal !== undefined) throw new UserFacingError(refusal);
  const release = workload.metadata.labels?.[RELEASE_LABEL];
  if (release && !command.spec.override)
    throw new UserFacingError(
      `This restart would wait for a new version of Release ${release}. Restart its servers with --pod`,
    );
  const options = { inPlace: command.spec.inPlace, requester: requesterOf(command) };
  const patch = mergePatch({ uid: workload.metadata.uid }, buildRestartPatch(workload, options, ports.nowMs()));
  await ports.client.patch(COMMAND_TARGETS[workload.kind], workload.metadata, patch).catch(rejectIfRefused);
  return done;
}

function rejectIfRefused(cause: unknown): never {
  throw isApiError(cause, 'forbidden', 'invalid', 'badRequest') ? new UserFacingError(cause.message, { cause }) : cause;
}

async function restartServers(
  ports: RestartPorts,
  stored: StoredCommand,
  target: GameWorkload | PlayerGuard,
): Promise<string> {
  const { client } = ports;
  const { spec, status } = stored.current;
  const servers = (await readServers(ports, stored.current, target)).filter(isActive);
  // A plain request must not erase who has forced the stop.
  const due = servers.filter(
    (pod) => lastRequestOf(pod) !== stored.current.metadata.name && (spec.force || !findRestartRequester(pod)?.force),
  );
  // An earlier attempt may have stopped some, and the sender of a force deletes the pod too.
  const hasBegun = status?.phase === 'Pending' || (spec.force === true && due.length === 0);
  if (stored.isExpired() && !hasBegun) throw new ExpiredError();
  if (servers.length === 0 && !hasBegun)
    throw new UserFacingError(
      spec.pod ? `Pod ${spec.pod} is gone, has been replaced, or is already stopping` : 'The guard has no server',
    );
  const halt = hasBegun || spec.override || spec.force ? undefined : findHalt(target, due);
  if (halt !== undefined)
    throw new UserFacingError(`Nothing was restarted, because that would continue a halted update. ${halt}`);
  if (due.length > 0) await stored.writeStatus({ phase: 'Pending' });
  await settleEach(due, async (pod) => {
    const annotations = buildRestartRequest(
      pod,
      { ...requesterOf(stored.current), takesTurns: !spec.pod || undefined },
      spec,
    );
    await client
      .patch(pods, pod.metadata, mergePatch({ uid: pod.metadata.uid }, { metadata: { annotations } }))
      .catch((error: unknown) => isApiError(error, 'notFound') || rejectIfRefused(error));
  });
  if (servers.length === 0 && spec.force) await recordUnseenStop(ports, stored.current);
  const names = spec.pod === undefined ? servers.map(({ metadata }) => metadata.name) : [spec.pod];
  return names
    .map((name) => `pod/${name} ${spec.force ? 'is stopped by force' : 'restarts as soon as it may stop'}`)
    .join('\n');
}

/** A guarded pod's successor gets the latest template. */
function findHalt(target: GameWorkload | PlayerGuard, servers: Pod[]): string | undefined {
  if (target.kind !== 'PlayerGuard' || !target.status?.waiting?.split(',').includes('Update')) return undefined;
  const [failure] = servers
    .map((pod) => findBackupHold(pod, target.spec.backupOnStop))
    .filter((hold) => hold?.reason === 'BackupFailed');
  return target.status?.lostSave?.message ?? failure?.message;
}

/** A pod that is newer than the Command has other players than its sender meant. */
async function readServers(
  { client }: RestartPorts,
  command: Command,
  target: GameWorkload | PlayerGuard,
): Promise<Pod[]> {
  const { pod: name, podUid } = command.spec;
  const { namespace, uid } = target.metadata;
  const guards = target.kind === 'PlayerGuard' ? (await client.list(playerGuards, { namespace })).items : [];
  const isOwn = (pod: Pod): boolean =>
    isControlledBy(pod, target.metadata) || findGuard(guards, pod)?.metadata.uid === uid;
  const isMeant = ({ metadata }: Pod): boolean =>
    podUid === undefined
      ? Date.parse(metadata.creationTimestamp ?? '') <= createdAtMs(command)
      : metadata.uid === podUid;
  if (name === undefined) {
    const { items } = await client.list(pods, { namespace, labelSelector: formatLabelSelector(target.spec.selector) });
    return items.filter(isOwn).filter(isMeant);
  }
  const pod = await findObject(client, pods, { namespace, name });
  if (pod === undefined || !isMeant(pod)) return [];
  const isDependency =
    !findGuard(guards, pod) && listDependents(guards, pod).some(({ metadata }) => metadata.uid === uid);
  if (isOwn(pod) || isDependency) return [pod];
  throw new UserFacingError(`Pod ${name} does not belong to ${target.kind} ${target.metadata.name}`);
}

/** While Holdfast is down, a forced restart leaves only its Command. Any other record of that stop knows more, and stays. */
async function recordUnseenStop({ storeRecord }: RestartPorts, command: Command): Promise<void> {
  const { namespace = '', creationTimestamp: time = '' } = command.metadata;
  const { target, pod, podUid, skipHook } = command.spec;
  if (podUid === undefined) return;
  const stop = {
    time,
    podUid,
    ...requesterOf(command),
    isForced: true,
    hook: skipHook ? ('unawaited' as const) : undefined,
  };
  await storeRecord?.(toRecord(podUid, { ...target, namespace, pod, stop }), { isFallback: true });
}
