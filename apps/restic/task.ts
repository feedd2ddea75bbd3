/** Runs the one task of a restic pod, and reports its result. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  MAX_REPORT_BYTES,
  type ResticDirectories,
  type ResticReport,
  type ResticTask,
  TASK_FILE,
} from '../../core/restic/protocol.ts';
import { parseJson } from '../../core/util/parse-json.ts';
import { AgentError, causeOf, hasCode } from '../agent-common/failure.ts';
import { log } from '../agent-common/log.ts';
import type { TaskContext } from './context.ts';
import { readCredentials } from './credentials.ts';
import { list } from './list.ts';
import { jsonBytes } from './record.ts';
import { Reporter } from './reporter.ts';
import { openRepository } from './repository.ts';
import { Restic } from './restic.ts';
import { TIME_LIMITS, type TimeLimits } from './stall.ts';

/** The tasks of one image, besides `List`. */
export interface TaskKinds {
  /** Returns undefined for another kind. */
  perform(task: ResticTask, context: TaskContext): Promise<Partial<ResticReport> | undefined>;
  /** Runs whether or not the task has failed, and adds to its report. `latest` is the report before that. */
  cleanUp?(task: ResticTask, latest: ResticReport, directories: ResticDirectories): Promise<Partial<ResticReport>>;
}

export interface TaskOptions {
  kinds: TaskKinds;
  directories: ResticDirectories;
  /** Makes one attempt to publish a `ResticReport`. */
  publish(json: string): Promise<void>;
  signal?: AbortSignal;
  /** The path of restic, if it is not on PATH. */
  program?: string;
  /** Where a workload identity is injected. */
  environment?: NodeJS.ProcessEnv;
  limits?: TimeLimits;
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
    if (task === undefined) throw new AgentError('InvalidTask', `${TASK_FILE} is not JSON`);
    const { url, virtualHostedStyle, workloadIdentity } = task;
    const credentials = readCredentials(directories.secret, workloadIdentity, options.environment ?? {});
    const restic = new Restic({ program, url, virtualHostedStyle, credentials, directories, limits, signal });
    const result = await perform(task, options.kinds, { restic, reporter, directories, limits, signal });
    report = { ...result, state: 'succeeded' };
    if (jsonBytes(report) > MAX_REPORT_BYTES)
      throw new AgentError('ReportTooLarge', `The result of the ${task.kind} task has over ${MAX_REPORT_BYTES} bytes`);
  } catch (error) {
    const cause = signal.aborted
      ? { reason: 'Interrupted', message: 'The restic pod was stopped before its task had ended' }
      : causeOf(error, hasCode(error, 'ENOSPC', 'EDQUOT') ? 'NoSpace' : 'ResticFailed');
    report = { state: 'failed', ...cause };
  }
  if (reporter.latest.hasMetDamage) report.hasMetDamage = true;
  // The controller deletes the pod as soon as it has the report.
  if (task) Object.assign(report, await options.kinds.cleanUp?.(task, reporter.latest, directories));
  log(`the task has ${report.state}`, { reason: report.reason, error: report.message });
  await reporter.finish(report, signal);
  return report;
}

async function perform(task: ResticTask, kinds: TaskKinds, context: TaskContext): Promise<Partial<ResticReport>> {
  // For a backup, `running` would mean that it has the data.
  if (task.kind !== 'Backup') context.reporter.set({ state: task.kind === 'WorldBackup' ? 'staging' : 'running' });
  const repositoryId = await openRepository(context.restic, task);
  if (task.kind === 'List') return { listing: await list(task, repositoryId, context) };
  const result = await kinds.perform(task, context);
  if (result) return result;
  throw new AgentError('InvalidTask', "The restic pod's image does not know this kind of task. Upgrade the image");
}
