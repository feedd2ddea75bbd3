/** The stage holds disks and user data unencrypted, and its volume can outlive its claim. */
import { readdir, rm } from 'node:fs/promises';
import { join, matchesGlob } from 'node:path';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { fsync } from '../files.ts';

/** Returns false if files may remain. That does not fail the task, because the controller then erases them. */
export async function eraseStage(stage: string, globs: readonly string[]): Promise<boolean> {
  try {
    for (const name of await readdir(stage))
      if (globs.some((glob) => matchesGlob(name, glob))) await rm(join(stage, name), { recursive: true });
    await fsync(stage);
    return true;
  } catch (error) {
    log('failed to erase the stage', { error: messageOf(error) });
    return false;
  }
}
