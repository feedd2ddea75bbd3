/** Runs the one task of a restic pod, and reports its result. */

import { createCipheriv, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  MAX_REPORT_BYTES,
  type ResticDirectories,
  type ResticReport,
  type ResticTask,
  TASK_FILE,
  type UserDataTask,
} from '../../../core/restic/protocol.ts';
import { STAGED_FILES } from '../../../core/restic/stage.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { causeOf, hasCode, VmError } from '../failure.ts';
import { log } from '../log.ts';
import { backUp, type StageDisks } from './backup.ts';
import type { TaskContext } from './context.ts';
import { readCredentials } from './credentials.ts';
import { list } from './list.ts';
import { jsonBytes, mismatch, readRecord } from './record.ts';
import { Reporter } from './reporter.ts';
import { openRepository } from './repository.ts';
import { Restic } from './restic.ts';
import { restore } from './restore.ts';
import { eraseStage } from './stage.ts';
import { TIME_LIMITS, type TimeLimits } from './stall.ts';
import { backUpWorld } from './world-backup.ts';
import { restoreWorld } from './world-restore.ts';

export interface TaskOptions {
  directories: ResticDirectories;
  /** Makes one attempt to publish a `ResticReport`. */
  publish(json: string): Promise<void>;
  signal?: AbortSignal;
  /** The path of restic, if it is not on PATH. */
  program?: string;
  /** Where a workload identity is injected. */
  environment?: NodeJS.ProcessEnv;
  limits?: TimeLimits;
  stageDisks?: StageDisks;
}

/** Returns the final report once it is published. */
export async function runTask(options: TaskOptions): Promise<ResticReport> {
  const { directories, signal = new AbortController().signal, program = 'restic', limits = TIME_LIMITS } = options;
  const reporter = new Reporter(options.publish);
  let report: ResticReport;
  let task: ResticTask | undefined;
  try {
    // The error of JSON.parse would quote the file, which can hold user data.
    task = parseJson<ResticTask>(readFileSync(join(directories.secret, TASK_FILE), 'utf8'));
    if (task === undefined) throw new VmError('InvalidTask', `${TASK_FILE} is not JSON`);
    const { url, virtualHostedStyle, workloadIdentity } = task;
    const credentials = readCredentials(directories.secret, workloadIdentity, options.environment ?? {});
    const restic = new Restic({ program, url, virtualHostedStyle, credentials, directories, limits, signal });
    const result = await perform(task, { restic, reporter, directories, limits, signal }, options.stageDisks);
    report = { ...result, state: 'succeeded' };
    if (jsonBytes(report) > MAX_REPORT_BYTES)
      throw new VmError('ReportTooLarge', `The result of the ${task.kind} task has over ${MAX_REPORT_BYTES} bytes`);
  } catch (error) {
    const cause = signal.aborted
      ? { reason: 'Interrupted', message: 'The restic pod was stopped before its task had ended' }
      : causeOf(error, hasCode(error, 'ENOSPC', 'EDQUOT') ? 'NoSpace' : 'ResticFailed');
    report = { state: 'failed', ...cause };
  }
  if (reporter.latest.hasMetDamage) report.hasMetDamage = true;
  // The controller deletes the pod as soon as it has the report.
  const staged = listStaged(task, reporter.latest);
  if (staged !== undefined) report.isStageErased = await eraseStage(directories.stage, staged);
  log(`the task has ${report.state}`, { reason: report.reason, error: report.message });
  await reporter.finish(report, signal);
  return report;
}

/** Undefined if the task has not used a stage. */
function listStaged(task: ResticTask | undefined, { state }: ResticReport): string[] | undefined {
  if (task?.kind === 'Backup') return state === 'waiting' ? undefined : STAGED_FILES.Backup;
  const hasDevice = task?.kind === 'Restore' && task.dataDisks.some(({ volumeMode }) => volumeMode === 'Block');
  return hasDevice ? STAGED_FILES.Restore : undefined;
}

async function perform(
  task: ResticTask,
  context: TaskContext,
  stageDisks?: StageDisks,
): Promise<Partial<ResticReport>> {
  // For a backup, `running` would mean that it has the data.
  if (task.kind !== 'Backup') context.reporter.set({ state: task.kind === 'WorldBackup' ? 'staging' : 'running' });
  const repositoryId = await openRepository(context.restic, task);
  switch (task.kind) {
    case 'Backup':
      return { snapshot: await backUp(task, context, stageDisks) };
    case 'Restore':
      return { kept: await restore(task, context) };
    case 'UserData':
      return { sealedUserData: await sealUserData(task, context.restic) };
    case 'WorldBackup':
      return { snapshot: await backUpWorld(task, context) };
    case 'WorldRestore':
      await restoreWorld(task, context);
      return {};
    case 'List':
      return { listing: await list(task, repositoryId, context) };
    default:
      throw new VmError('InvalidTask', 'The agent image does not know this kind of task. Upgrade the image');
  }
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
