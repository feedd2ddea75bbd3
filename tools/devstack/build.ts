/**
 * Downloads or compiles a stack's programs into the cache. Cached programs are reused. An interrupted build never
 * leaves a partial binary under the final name.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  BINARY_NAMES,
  type BinaryName,
  binarySources,
  defaultKubernetesVersion,
  type KubernetesVersion,
} from './binaries.ts';
import { cachedPath, fetchProgram, type Program, prerequisiteOf, programCache } from './fetch.ts';
import { withLock } from './lock.ts';
import { checkPrerequisites, type Prerequisite } from './prerequisites.ts';

export type Log = (line: string) => void;
export type Binaries = Record<BinaryName, string>;

interface BuildOptions {
  kubernetes?: KubernetesVersion;
  /** The caller's own prerequisites, so that one error lists them together with those of the build. */
  prerequisites?: readonly Prerequisite[];
  signal?: AbortSignal;
}

const PROGRESS_MS = 10_000;
const SCRATCH_INFIX = '.partial-';

/** Builds the `wanted` programs that are not cached, and returns the paths. @throws Error with the failed tool's last lines. */
export async function buildBinaries(
  wanted: readonly BinaryName[],
  log: Log,
  options: BuildOptions = {},
): Promise<Binaries> {
  const sources = binarySources(options.kubernetes ?? defaultKubernetesVersion());
  const programs = BINARY_NAMES.map((name) => ({ name, source: sources[name] }));
  await buildMissing(
    programs.filter(({ name }) => wanted.includes(name)),
    log,
    options,
  );
  return Object.fromEntries(programs.map((program) => [program.name, cachedPath(program)])) as Binaries;
}

/** Like `buildBinaries`, for a Go program in a separate module. */
export async function buildModule(name: string, moduleDir: string, log: Log): Promise<string> {
  return buildProgram({ name, source: { kind: 'go-build', moduleDir, package: '.', linkerFlags: '-s -w' } }, log);
}

/** Like `buildBinaries`, for a program from any source. */
export async function buildProgram(program: Program, log: Log, options: BuildOptions = {}): Promise<string> {
  await buildMissing([program], log, options);
  return cachedPath(program);
}

const isMissing = (program: Program): boolean => !existsSync(cachedPath(program));
const isCompiled = ({ source }: Program): boolean => source.kind === 'go-build' || source.kind === 'go-install';

async function buildMissing(
  programs: readonly Program[],
  log: Log,
  { prerequisites = [], signal }: BuildOptions,
): Promise<void> {
  const missing = () => programs.filter(isMissing);
  checkPrerequisites([...prerequisites, ...missing().map(prerequisiteOf)]);
  if (missing().length === 0) return;
  const cache = programCache();
  mkdirSync(join(cache, 'bin'), { recursive: true });
  const onWait = (pid: number) => log(`process ${pid} is building into ${cache}; waiting for it`);
  const build = async () => {
    const all = missing();
    for (const [index, program] of all.entries()) {
      const label = `${program.name} (${index + 1} of ${all.length})`;
      const fetch = () => fetchIntoCache(program, signal);
      await showProgress(label, log, fetch, isCompiled(program) ? COMPILING : DOWNLOADING);
    }
  };
  await withLock(join(cache, 'lock'), onWait, build, signal);
}

interface Activity {
  doing: string;
  done: string;
  estimate?: string;
}

const BUILDING: Activity = { doing: 'building', done: 'built' };
const COMPILING: Activity = { doing: 'compiling', done: 'compiled', estimate: 'can take several minutes' };
const DOWNLOADING: Activity = { doing: 'downloading', done: 'downloaded', estimate: 'usually under a minute' };

export async function showProgress(
  label: string,
  log: Log,
  work: () => Promise<void>,
  { doing, done, estimate }: Activity = BUILDING,
): Promise<void> {
  const started = performance.now();
  const elapsed = () => formatElapsed(performance.now() - started);
  log(`${doing} ${label}${estimate === undefined ? '' : `; ${estimate}`}`);
  const timer = setInterval(() => log(`${doing} ${label}: ${elapsed()} so far`), PROGRESS_MS);
  try {
    await work();
    log(`${done} ${label} in ${elapsed()}`);
  } finally {
    clearInterval(timer);
  }
}

/** "8 s" or "2 min 05 s". */
export function formatElapsed(milliseconds: number): string {
  const seconds = Math.round(milliseconds / 1000);
  if (seconds < 60) return `${seconds} s`;
  return `${Math.floor(seconds / 60)} min ${String(seconds % 60).padStart(2, '0')} s`;
}

async function fetchIntoCache(program: Program, signal?: AbortSignal): Promise<void> {
  const cache = programCache();
  removeLeftovers(cache);
  const scratch = mkdtempSync(join(cache, `${program.name}${SCRATCH_INFIX}`));
  try {
    renameSync(await fetchProgram(program, scratch, signal), cachedPath(program));
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Removes the scratch folders of killed builds. An orphaned compiler may still write there, so names are never reused.
 */
function removeLeftovers(cache: string): void {
  const leftovers = readdirSync(cache).filter((entry) => entry.includes(SCRATCH_INFIX));
  for (const entry of leftovers) rmSync(join(cache, entry), { recursive: true, force: true });
}
