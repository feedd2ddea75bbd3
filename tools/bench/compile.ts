/** Compiles the controller as the image has it. Run from TypeScript, it would also keep the type stripper in memory. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '../devstack/build.ts';
import { run } from '../devstack/run.ts';

const ROOT = join(import.meta.dirname, '..', '..');

const entries = new Map<string, Promise<string>>();

/** Compiles on the first call for a checkout, so that all rounds measure the same code. Returns the script to run. */
export function compileController(log: Log, signal: AbortSignal, checkout = ROOT): Promise<string> {
  const entry = entries.get(checkout) ?? compile(checkout, log, signal);
  entries.set(checkout, entry);
  return entry;
}

async function compile(checkout: string, log: Log, signal: AbortSignal): Promise<string> {
  log('compiling the controller');
  // Inside the checkout, so that Node finds its packages.
  const folder = join(checkout, 'out', `bench-${process.pid}`);
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const script = join(checkout, 'tools', 'compile.ts');
  await run(process.execPath, [script, folder], { signal });
  return join(folder, 'apps', 'cli', 'main.js');
}
