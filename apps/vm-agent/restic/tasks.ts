/** The restic tasks of the VM agent's image. */
import { createCipheriv, randomBytes } from 'node:crypto';
import type { ResticReport, ResticTask, UserDataTask } from '../../../core/restic/protocol.ts';
import { STAGED_FILES } from '../../../core/restic/stage.ts';
import { mismatch, readRecord } from '../../restic/record.ts';
import type { Restic } from '../../restic/restic.ts';
import type { TaskKinds } from '../../restic/task.ts';
import { backUp, type StageDisks } from './backup.ts';
import { restore } from './restore.ts';
import { eraseStage } from './stage.ts';

export const vmTasks = (stageDisks?: StageDisks): TaskKinds => ({
  async perform(task, context) {
    switch (task.kind) {
      case 'Backup':
        return { snapshot: await backUp(task, context, stageDisks) };
      case 'Restore':
        return { kept: await restore(task, context) };
      case 'UserData':
        return { sealedUserData: await sealUserData(task, context.restic) };
      default:
        return undefined;
    }
  },
  async cleanUp(task, latest, { stage }) {
    const staged = listStaged(task, latest);
    return staged === undefined ? {} : { isStageErased: await eraseStage(stage, staged) };
  },
});

/** Undefined if the task has not used a stage. */
function listStaged(task: ResticTask, { state }: ResticReport): string[] | undefined {
  if (task.kind === 'Backup') return state === 'waiting' ? undefined : STAGED_FILES.Backup;
  const hasDevice = task.kind === 'Restore' && task.dataDisks.some(({ volumeMode }) => volumeMode === 'Block');
  return hasDevice ? STAGED_FILES.Restore : undefined;
}

/** Encrypts the bytes of the user data, as `ResticReport.sealedUserData` describes. */
async function sealUserData({ snapshot, key }: UserDataTask, restic: Restic): Promise<string> {
  const record = await readRecord(restic, snapshot);
  const userData = 'world' in record ? undefined : record.userData;
  if (userData === undefined) throw mismatch(snapshot, 'has no user data');
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64'), nonce);
  const ciphertext = Buffer.concat([cipher.update(Buffer.from(userData, 'base64')), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), ciphertext]).toString('base64');
}
