/** How long containers go on serving after the kubelet has begun to stop them. */
import type { Container, PodSpec } from '../../crds/kubernetes.ts';
import { findContainer, terminationGraceSecondsOf } from './containers.ts';

interface Lifecycle {
  preStop?: { sleep?: { seconds?: number }; exec?: { command?: string[] } };
}

const SHELL = /^(\/usr)?(\/bin\/)?(ba)?sh$/;
const SLEEP = /^\s*(?:\/usr)?(?:\/bin\/)?sleep +(\d+(?:\.\d+)?)s?\s*$/;

/** Any other command may stop the game before it sleeps. */
function sleepSecondsOf(container: Container | undefined): number {
  const { sleep, exec } = (container?.lifecycle as Lifecycle | undefined)?.preStop ?? {};
  const [program = '', ...args] = exec?.command ?? [];
  // A shell runs only the first argument after -c.
  const line = SHELL.test(program) && args[0] === '-c' ? args[1] : args.length === 1 ? `${program} ${args[0]}` : '';
  return sleep?.seconds ?? Number(SLEEP.exec(line ?? '')?.[1] ?? 0);
}

/** The kubelet stops the containers in any order, and ends a `preStop` handler with the grace period. */
export const getPreStopSleepMs = (spec: PodSpec, names: readonly string[]): number =>
  names.length === 0
    ? 0
    : 1_000 *
      Math.min(terminationGraceSecondsOf(spec), ...names.map((name) => sleepSecondsOf(findContainer(spec, name))));
