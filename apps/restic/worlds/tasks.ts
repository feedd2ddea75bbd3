/** The restic tasks of Holdfast's own image. */
import type { TaskKinds } from '../task.ts';
import { backUpWorld } from './backup.ts';
import { restoreWorld } from './restore.ts';

export const worldTasks: TaskKinds = {
  async perform(task, context) {
    if (task.kind === 'WorldBackup') return { snapshot: await backUpWorld(task, context) };
    if (task.kind !== 'WorldRestore') return undefined;
    await restoreWorld(task, context);
    return {};
  },
};
