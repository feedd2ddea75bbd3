/**
 * Memory settings of the controller. By default, V8 and glibc size their reserves by the host, and most of the process
 * is then uncollected garbage. Both read their settings only at startup, so the process restarts itself with them.
 */

const V8_FLAGS = {
  // In MiB. The main thread and the workflow thread each use about three times this for new objects.
  '--max-semi-space-size': 8,
  // Growth between two full collections. The default is up to 300.
  '--heap-growing-percent': 50,
};

/** By default glibc has up to eight arenas per core, and each keeps the memory that its threads have freed. */
const MALLOC_ARENA_MAX = '2';

type Startup = Pick<NodeJS.Process, 'execPath' | 'execArgv' | 'argv' | 'env'>;

/** Returns the command with the settings that the user has not chosen, or undefined if none is missing. */
export function withMemorySettings({
  execPath,
  execArgv,
  argv,
  env,
}: Startup): Pick<Startup, 'argv' | 'env'> | undefined {
  const given = [env.NODE_OPTIONS ?? '', ...execArgv].join(' ').replaceAll('_', '-');
  const flags = Object.entries(V8_FLAGS).flatMap(([flag, value]) => (given.includes(flag) ? [] : `${flag}=${value}`));
  if (flags.length === 0 && env.MALLOC_ARENA_MAX !== undefined) return undefined;
  return { argv: [execPath, ...flags, ...execArgv, '--', ...argv.slice(1)], env: { MALLOC_ARENA_MAX, ...env } };
}

/** Keeps the process ID and the standard streams. Returns only if nothing is missing, or on Windows, which cannot do this. */
export function restartWithMemorySettings(): void {
  const command = withMemorySettings(process);
  if (command !== undefined && process.platform !== 'win32')
    process.execve?.(process.execPath, command.argv, command.env);
}
