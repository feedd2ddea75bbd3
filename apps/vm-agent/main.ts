/** The entrypoint of the agent image. Each command loads only its own modules, to save memory and startup time. */
import { POWER_STATUS_ANNOTATION } from '../../core/compute-node/names.ts';
import { EARLIER_STATE_DIRECTORY, POD_DIRECTORIES } from '../../core/compute-node/pod/layout.ts';
import { AGENT_PORT } from '../../core/compute-node/pod-network.ts';
import { messageOf } from '../agent-common/failure.ts';

const USAGE =
  'Usage: vm-agent run kvm|tcg | prepare | console | console-log | vnc | restic-task | carry ID DISK... | node|prepare-check --accelerator kvm|tcg';

async function run([accelerator]: string[]): Promise<void> {
  if (accelerator !== 'kvm' && accelerator !== 'tcg') throw new Error(USAGE);
  const { runAgent } = await import('./agent.ts');
  const { annotateOwnPod } = await import('../agent-common/own-pod.ts');
  await runAgent({
    directories: POD_DIRECTORIES,
    accelerator,
    listen: { port: AGENT_PORT },
    publishStatus: (json) => annotateOwnPod(POWER_STATUS_ANNOTATION, json),
  });
  // Retries and a disk import may still be pending. The next agent repeats them.
  process.exit(0);
}

async function carry([id, ...names]: string[]): Promise<void> {
  if (id === undefined) throw new Error(USAGE);
  await (await import('./disk/carry.ts')).carryDataFiles(EARLIER_STATE_DIRECTORY, POD_DIRECTORIES.state, id, names);
}

async function main([command, ...args]: string[]): Promise<void> {
  switch (command) {
    case 'run':
      return run(args);
    case 'prepare':
      return (await import('./prepare.ts')).preparePod();
    case 'console':
      if (process.stdin.isTTY) process.stdin.setRawMode(true);
      return (await import('./console.ts')).attachConsole(POD_DIRECTORIES.run, process.stdin, process.stdout);
    case 'console-log':
      return void process.stdout.write((await import('./console.ts')).readConsoleLog(POD_DIRECTORIES.run));
    case 'vnc':
      return (await import('./vnc.ts')).attachVnc(POD_DIRECTORIES.run, process.stdin, process.stdout);
    case 'restic-task':
      return (await import('../restic/main.ts')).runResticPod((await import('./restic/tasks.ts')).vmTasks());
    case 'carry':
      return carry(args);
    case 'node':
      return (await import('./node/main.ts')).runNodeAgent(args);
    case 'prepare-check':
      return (await import('./node/check/prepare.ts')).prepareCheck(args);
    default:
      throw new Error(USAGE);
  }
}

main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(messageOf(error));
  process.exit(1);
});
