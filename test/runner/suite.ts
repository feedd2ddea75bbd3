/**
 * npm test: runs every check and every test, and ends with "N passed, N failed".
 * A failed test does not stop the run.
 * Usage: suite.ts [--quick | --full] [unit | integration] [vitest arguments, such as a folder or --shard=1/3]
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { formatElapsed } from '../../devstack/build.ts';
import { withScratch } from '../../devstack/scratch.ts';
import { buildTestImages } from '../e2e/images.ts';
import { preparePrograms } from './programs.ts';
import { addTallies, EMPTY, formatTally, type Tally, tallyCheck, tallyReport } from './tally.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const printHeading = (line: string) => console.log(`\n== ${line}`);

/** Static checks. Each counts as one test. */
const CHECKS: readonly { name: string; command: readonly string[] }[] = [
  { name: 'types', command: ['tsc', '-p', '.'] },
  { name: 'types of the dashboard in the browser', command: ['tsc', '-p', 'dashboard/web'] },
  { name: 'types of the browser tests', command: ['tsc', '-p', 'test/integration/dashboard'] },
  { name: 'format and lint', command: ['biome', 'check', '--diagnostic-level=error', '.'] },
  { name: 'import rule and promises', command: ['oxlint', '--type-aware'] },
  { name: 'generated CRDs are up to date', command: ['node', 'crds/verify.ts'] },
  { name: 'generated manifests and chart files are up to date', command: ['node', 'deploy/generate.ts', '--verify'] },
  { name: 'generated reference pages are up to date', command: ['node', 'docs/generator/main.ts', '--verify'] },
];

type Part = () => Promise<Tally>;

function checkPart({ name, command }: (typeof CHECKS)[number]): Part {
  return async () => tallyCheck(name, (await run(command)) === 0);
}

/** Runs the vitest projects whose names start with `project`. `args`, such as a file filter, are passed to vitest. */
function vitestPart(project: string, args: readonly string[]): Part {
  return () =>
    withScratch(async (folder) => {
      const path = join(folder, 'report.json');
      const reporters = ['default', 'json', join(import.meta.dirname, 'duration-reporter.ts')];
      const output = [...reporters.map((reporter) => `--reporter=${reporter}`), `--outputFile.json=${path}`];
      // A filter or a shard may select no file of this project.
      const selection = args.length > 0 ? ['--passWithNoTests', ...args] : [];
      const exitCode = await run(['vitest', 'run', '--project', `${project}*`, ...output, ...selection]);
      const report = existsSync(path) ? readFileSync(path, 'utf8') : undefined;
      return tallyReport(project, report, exitCode);
    });
}

function run([program = '', ...args]: readonly string[]): Promise<number> {
  const child = spawn(program, args, { cwd: ROOT, stdio: 'inherit' });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}

async function runPart(name: string, part: Part): Promise<Tally> {
  printHeading(name);
  const started = performance.now();
  const tally = await part().catch((error: unknown) => tallyCheck(`${name}: ${String(error)}`, false));
  for (const line of tally.failures) console.log(`failed: ${line}`);
  printHeading(`${name}: ${formatTally(tally)} in ${formatElapsed(performance.now() - started)}`);
  return tally;
}

async function runInOrder(parts: readonly (readonly [name: string, part: Part])[]): Promise<Tally> {
  let total = EMPTY;
  for (const [name, part] of parts) total = addTallies(total, await runPart(name, part));
  return total;
}

async function runParts(words: readonly string[]): Promise<Tally> {
  const wanted = words[0]?.startsWith('-') ? undefined : words[0];
  const args = wanted === undefined ? words : words.slice(1);
  const runProjects = (...names: string[]): Promise<Tally> =>
    runInOrder(names.map((name) => [name, vitestPart(name, args)]));
  // Each project stops its servers before the next one starts, so real nodes have the machine to themselves.
  const onServers = process.env.TEST_TIER === 'quick' ? ['shared'] : ['shared', 'integration', 'e2e'];
  if (wanted === 'unit') return await runProjects('unit');
  if (wanted === 'integration') return await runProjects(...onServers);
  if (wanted !== undefined) return tallyCheck(`unknown part "${wanted}"`, false);

  const building = runPart('servers for the tests', async () => {
    await preparePrograms();
    if (onServers.includes('e2e')) await buildTestImages(console.error);
    return EMPTY;
  });
  const checked = await runInOrder(CHECKS.map((check) => [check.name, checkPart(check)]));
  const unit = await runProjects('unit');
  const built = await building;
  const tested = addTallies(unit, built.failed > 0 ? built : await runProjects(...onServers));
  return addTallies(checked, tested.passed + tested.failed > 0 ? tested : tallyCheck('no test was selected', false));
}

/** Runs the parts, lists skipped and failed tests, and prints the summary line that CI parses. */
async function main(args: readonly string[]): Promise<number> {
  console.log(`Node ${process.version}, ${availableParallelism()} processors`);
  if (args.includes('--full')) process.env.TEST_TIER = 'full';
  if (args.includes('--quick')) process.env.TEST_TIER = 'quick';
  const total = await runParts(args.filter((arg) => arg !== '--full' && arg !== '--quick'));
  for (const name of total.skipped) console.log(`skipped: ${name}`);
  for (const line of total.failures) console.log(`failed: ${line.replace(`${ROOT}/`, '')}`);
  console.log(`\n${formatTally(total)}`);
  return total.failed === 0 && total.passed > 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
