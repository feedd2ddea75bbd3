/** The restic pod as a host process. It prints an empty report once its code is loaded, and then those of its task. */
import { runTask } from '../../../apps/restic/task.ts';
import { worldTasks } from '../../../apps/restic/worlds/tasks.ts';

const kinds =
  process.argv[3] === 'WorldBackup' ? worldTasks : (await import('../../../apps/vm-agent/restic/tasks.ts')).vmTasks();
console.log('{}');
await runTask({ ...JSON.parse(process.argv[2]!), kinds, publish: async (json) => console.log(json) });
