/** Runs a world's task as another user, and prints its report. The code is loaded first, because that user may not read it. */
import { runTask } from '../../../apps/restic/task.ts';
import { worldTasks } from '../../../apps/restic/worlds/tasks.ts';

const { user, ...options } = JSON.parse(process.argv[2]!);
process.setgroups!([]);
process.setgid!(user);
process.setuid!(user);
process.umask(0o007);
console.log(JSON.stringify(await runTask({ ...options, kinds: worldTasks, publish: async () => {} })));
