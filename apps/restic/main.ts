/** The entry point of a restic pod. */
import { RESTIC_DIRECTORIES, RESTIC_REPORT_ANNOTATION } from '../../core/restic/protocol.ts';
import { annotateOwnPod } from '../agent-common/own-pod.ts';
import { runTask, type TaskKinds } from './task.ts';

export async function runResticPod(kinds: TaskKinds): Promise<void> {
  process.umask(0o007);
  const stopped = new AbortController();
  process.on('SIGTERM', () => stopped.abort());
  const { state } = await runTask({
    kinds,
    directories: RESTIC_DIRECTORIES,
    publish: (json) => annotateOwnPod(RESTIC_REPORT_ANNOTATION, json),
    environment: process.env,
    signal: stopped.signal,
  });
  // After SIGTERM, retries of the report may still be pending.
  process.exit(state === 'succeeded' ? 0 : 1);
}
