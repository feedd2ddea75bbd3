/** The steps of a claim's ComputeNodeBackup. Each reads the current state, so a retry or a duplicate is harmless. */

import { buildRestartRequest } from '../../../core/admission/requests.ts';
import { buildHoldRun, findHeldPod } from '../../../core/backups/worlds/hold.ts';
import { listServersToStop, type WorldStep } from '../../../core/backups/worlds/plan.ts';
import { listWorldNotes } from '../../../core/backups/worlds/reports.ts';
import { type Backup, isSettled } from '../../../core/restic/backup.ts';
import { BACKUP_FINALIZER } from '../../../core/restic/names.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups, hookTemplates, pods } from '../../../kubernetes/resource-types.ts';
import { hookRunType } from '../../ports.ts';
import { readCredentials } from '../../restic/pods.ts';
import { StepError, type Steps } from '../../step-runner.ts';
import { setBackupFinalizers } from '../finalizers.ts';
import type { BackupPorts } from '../ports.ts';
import type { BackupProgress } from '../types.ts';
import { assertLocked, describePod } from './create-pod.ts';
import { type SyncedWorld, syncWorldBackup } from './sync.ts';

const HANDLERS: Record<WorldStep, (synced: SyncedWorld, ports: BackupPorts) => Promise<void>> = {
  addWorldFinalizer: ({ backup }, { client }) => setBackupFinalizers(client, backup, [BACKUP_FINALIZER]),
  removeWorldFinalizer: ({ backup }, { client }) => setBackupFinalizers(client, backup, []),
  /** The leader's task `servers` then waits for the players, and runs the hook. */
  async stopWorldServers({ backup, observation }, ports) {
    const { site } = observation ?? {};
    const input = site && (await describePod(ports, backup, { ...observation!, site }));
    if (site === undefined || input === undefined) return;
    // No server is stopped for a copy that is known to fail.
    await readCredentials(ports.client, input.repository);
    await assertLocked(ports, input);
    const { user, reason } = backup.spec.stop ?? {};
    for (const pod of listServersToStop(site)) {
      const { metadata } = pod;
      const annotations = buildRestartRequest(pod, { cause: 'Restore', user, reason });
      await ports.client.patch(pods, metadata, mergePatch({ uid: metadata.uid }, { metadata: { annotations } }));
    }
  },
  async runWorldHook({ backup, observation }, ports) {
    const { hold } = backup.status;
    const pod = observation?.site && findHeldPod(hold, observation.site);
    if (pod === undefined) return;
    // Saving is not turned off unless it can be turned on again.
    const after = backup.spec.hooks?.after && (await buildRun(ports, backup, 'after', pod));
    const run = hold?.stage === 'Before' ? await buildRun(ports, backup, 'before', pod) : after;
    if (run) await ensure(ports.client, hookRunType, run);
  },
  async createWorldPod({ backup, observation }, ports) {
    const { site } = observation ?? {};
    const { transfer } = backup.status;
    const input = site && (await describePod(ports, backup, { ...observation!, site }));
    if (input === undefined || transfer === undefined) return;
    if (backup.spec.stop) await assertLocked(ports, input);
    await ports.local.pods.create(input, await readCredentials(ports.client, input.repository));
    const status = { ...backup.status, transfer: { ...transfer, stage: 'Starting' as const }, stepError: undefined };
    await ports.client.replaceStatus(computeNodeBackups, { ...backup, status });
  },
  async deleteWorldPod({ observation }, { local }) {
    const pod = observation?.site?.restic?.pod;
    if (pod !== undefined) await local.pods.delete(pod);
  },
};

/** @throws StepError that names the field. */
async function buildRun(
  { client }: BackupPorts,
  backup: Backup,
  which: 'before' | 'after',
  pod: Pod,
): Promise<HookRun> {
  const name = backup.spec.hooks?.[which]?.templateName ?? '';
  const template = await findObject(client, hookTemplates, { namespace: backup.metadata.namespace, name });
  const built = template
    ? buildHoldRun(backup, which, template, pod)
    : { message: `HookTemplate ${name} does not exist` };
  if ('hookRun' in built) return built.hookRun;
  throw new StepError({ reason: 'HookFailed', message: `spec.hooks.${which}: ${built.message}` });
}

function toProgress(synced: SyncedWorld | undefined): BackupProgress {
  if (synced === undefined) return { phase: 'Deleted', isSettled: true };
  const { backup, step } = synced;
  const { phase = 'Pending', reason, restore } = backup.status;
  return {
    phase,
    reason: restore?.reason ?? reason,
    restoring: restore?.phase === 'Restoring' ? backup.spec.claim : undefined,
    notes: listWorldNotes(backup),
    isSettled: step === undefined && isSettled(backup),
    next: step,
  };
}

export const WORLD_STEPS: Steps<BackupPorts, WorldStep, SyncedWorld, BackupProgress> = {
  subject: 'backup',
  sync: syncWorldBackup,
  handlers: HANDLERS,
  toProgress,
};
