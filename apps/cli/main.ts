#!/usr/bin/env node
/**
 * The `holdfast` command: checks the Node version, then loads the rest. Old versions must be able to parse this file, so it
 * has no static import, no top-level await and no syntax newer than Node 12.
 */
const NEEDED_NODE = 26;

if (Number.parseInt(process.versions.node, 10) < NEEDED_NODE) {
  process.stderr.write(`holdfast needs Node ${NEEDED_NODE} or newer, this is ${process.versions.node}.\n`);
  process.exit(1);
}

// DNS lookups may use half of libuv's four threads, so two slow lookups would delay every other hook. The size must be
// set before the pool is first used.
if (process.env.UV_THREADPOOL_SIZE === undefined) process.env.UV_THREADPOOL_SIZE = '64';

async function main(): Promise<void> {
  if (!['controller', 'restic-task'].includes(String(process.argv[2])))
    (await import('./compile-cache.ts')).useCompileCache();
  // Only the bundle is CommonJS.
  if (typeof __dirname === 'string') (await import('./stack-traces.ts')).mapStackTraces(__dirname);
  // Not a command for people. A game is down while this starts, so it loads nothing of the CLI.
  if (process.argv[2] === 'restic-task') {
    const { worldTasks } = await import('../restic/worlds/tasks.ts');
    return (await import('../restic/main.ts')).runResticPod(worldTasks);
  }
  await (await import('./command.ts')).runCommand(process.argv);
}

void main();
