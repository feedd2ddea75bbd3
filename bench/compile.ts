/** Compiles the controller as the image has it. Run from TypeScript, it would also keep the type stripper in memory. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Log } from '../devstack/build.ts';
import { run } from '../devstack/run.ts';

const ROOT = dirname(import.meta.dirname);
/** Inside the checkout, so that Node finds its packages. */
const FOLDER = join(ROOT, 'out', `bench-${process.pid}`);

let entry: Promise<string> | undefined;

/** Compiles on the first call, so that all rounds measure the same code. Returns the script to run. */
export function compileController(log: Log, signal: AbortSignal): Promise<string> {
  entry ??= compile(log, signal);
  return entry;
}

async function compile(log: Log, signal: AbortSignal): Promise<string> {
  log('compiling the controller');
  process.once('exit', () => rmSync(FOLDER, { recursive: true, force: true }));
  await run(process.execPath, [join(ROOT, 'deploy', 'compile.ts'), FOLDER], { signal });
  return join(FOLDER, 'cli', 'main.js');
}
