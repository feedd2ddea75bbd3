/** The `cli` part: the CPU time of `holdfast get` against that of `kubectl get`. */
import { join } from 'node:path';
import { formatTable } from '../../apps/cli/table.ts';
import { childEnvironment } from '../devstack/child-environment.ts';
import { run } from '../devstack/run.ts';
import { type ClusterOptions, SETTLE_TIMEOUT_MS, withSimulatedCluster } from './cluster.ts';
import { compileController } from './compile.ts';
import { formatSpread, sum } from './statistics.ts';
import { applyObject, buildWorkload, NAMESPACE, waitForReady } from './workloads.ts';

const WORKLOADS = 30;
const PODS_EACH = 2;
const PAIRS = 15;
/** Both programs take these arguments. */
const COMMANDS = ['get gamedeployment', 'get gamedeployment/game-0'];

/** CPU milliseconds. */
type Pair = Record<'kubectl' | 'holdfast', number>;

export interface CommandTimes {
  command: string;
  pairs: Pair[];
}

export async function measureCli(options: ClusterOptions): Promise<CommandTimes[]> {
  const entry = await compileController(options.log, options.signal, options.checkout);
  return withSimulatedCluster({ pods: WORKLOADS * PODS_EACH }, options, async (operator) => {
    const { binaries, dir, env } = operator.stack;
    const refs = Array.from(
      { length: WORKLOADS },
      (_, at) => ({ kind: 'gamedeployment', name: `game-${at}` }) as const,
    );
    const items = refs.map((ref) =>
      buildWorkload({ ...ref, pods: PODS_EACH, maxUnavailable: 1, type: 'InplaceUpdate' }),
    );
    await applyObject(operator, { apiVersion: 'v1', kind: 'List', items });
    for (const ref of refs) await waitForReady(operator, ref, SETTLE_TIMEOUT_MS);
    const caches = { XDG_CACHE_HOME: join(dir, 'cache'), KUBECACHEDIR: join(dir, 'cache', 'kubectl') };
    const programs = { kubectl: [binaries.kubectl], holdfast: [process.execPath, entry] };
    const results: CommandTimes[] = [];
    for (const command of COMMANDS) {
      const args = [...command.split(' '), '--namespace', NAMESPACE];
      const pairs = await measurePairs((name) => readCpuMs([...programs[name], ...args], { ...env, ...caches }));
      results.push({ command, pairs });
    }
    return results;
  });
}

async function measurePairs(measure: (program: keyof Pair) => Promise<number>): Promise<Pair[]> {
  const pairs: Pair[] = [];
  while (pairs.length <= PAIRS)
    pairs.push(
      pairs.length % 2 === 0
        ? { kubectl: await measure('kubectl'), holdfast: await measure('holdfast') }
        : { holdfast: await measure('holdfast'), kubectl: await measure('kubectl') },
    );
  // The first pair fills kubectl's discovery cache and Node's compile cache.
  return pairs.slice(1);
}

/** User and system time of all threads. /proc counts only in steps of 10 ms, and Node does not report a child's time. */
export async function readCpuMs(command: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const script = '"$@" >/dev/null && LC_ALL=C && times';
  const output = await run('bash', ['-c', script, 'bash', ...command], { env: childEnvironment(env) });
  // The first line has the shell's own times.
  const times = [...(output.split('\n')[1] ?? '').matchAll(/(\d+)m([\d.]+)s/g)];
  if (times.length !== 2) throw new Error(`cannot read the CPU time in "${output}"`);
  return sum(times.map(([, minutes, seconds]) => Number(minutes) * 60_000 + Number(seconds) * 1000));
}

export function formatCliReport(results: readonly CommandTimes[]): string {
  const rows = results.map(({ command, pairs }) => {
    const spread = (read: (pair: Pair) => number, digits: number): string => formatSpread(pairs.map(read), digits);
    return [
      command,
      spread(({ kubectl }) => kubectl, 0),
      spread(({ holdfast }) => holdfast, 0),
      spread(({ kubectl, holdfast }) => holdfast / kubectl, 2),
    ];
  });
  return [
    `CPU time among ${WORKLOADS} workloads of ${PODS_EACH} pods. Median (range) of ${PAIRS} pairs.`,
    formatTable(['COMMAND', 'KUBECTL MS', 'HOLDFAST MS', 'RATIO'], rows),
  ].join('\n\n');
}
