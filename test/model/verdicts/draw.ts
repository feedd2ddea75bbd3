/** Draws a workload, its checks and the versions that it gets. */
import type { Canary } from '../../../crds/canary.ts';
import type { Metric } from '../../../crds/metric.ts';
import type { Random } from '../random.ts';

export const KINDS = ['GameDeployment', 'GameStatefulSet', 'Deployment', 'fleet'] as const;

/**
 * - `bad` reports errors from its start, and `late` after `afterSeconds`.
 * - `crashing` exits with an error after `afterSeconds`, each time.
 * - `flaky` fails every second match of a fleet: it reports errors, and exits with 0 after a second.
 * - `silent` reports no metrics.
 * - `unready` never passes its probe.
 */
export const QUALITIES = ['good', 'good', 'good', 'bad', 'late', 'crashing', 'flaky', 'silent', 'unready'] as const;

export interface Version {
  number: number;
  quality: (typeof QUALITIES)[number];
  afterSeconds: number;
}

export interface Draw {
  kind: Exclude<(typeof KINDS)[number], 'fleet'>;
  isInPlace: boolean;
  replicas: number;
  /** Makes a GameDeployment a fleet. Some matches are shorter than the hook's `MinWindow`. */
  matchSeconds?: number;
  check: 'background' | 'step' | 'none';
  canary: Canary;
  metric: Metric;
  /** How long a process keeps reporting after SIGTERM. */
  stopSeconds: number;
  /** Without them, a rollout has only what it reads itself. No pod is removed then: its crash would leave no trace. */
  hasCrashSignals: boolean;
}

export const imageOf = ({ number }: Version): string => `game:${number}`;

export const drawVersion = (random: Random, number: number): Version => ({
  number,
  quality: random.pick(QUALITIES)!,
  afterSeconds: 4 + random.below(40),
});

const QUERY = 'errors{pod=~"{{ args.CanaryPods }}"}[{{ args.Window }}]';

const drawOnFailure = (random: Random) => random.pick(['pause', 'abort'] as const);

export function drawSteps(random: Random, check: Draw['check']): NonNullable<Canary['steps']> {
  const pause = () => ({ pause: random.chance(0.3) ? {} : { duration: 1 + random.below(25) } });
  return [
    { canaryReplicas: 1 },
    ...(check === 'step' ? [{ hook: { templateName: 'errors' }, onFailure: drawOnFailure(random) }] : []),
    ...(random.chance(0.8) ? [pause()] : []),
    ...(random.chance(0.4) ? [{ canaryReplicas: '50%' }, ...(random.chance(0.5) ? [pause()] : [])] : []),
    ...(random.chance(0.2) ? [{ canaryReplicas: '100%' }] : []),
  ];
}

export function drawWorkload(random: Random): Draw {
  const check = random.pick(['background', 'background', 'step', 'none'] as const)!;
  const kind = random.pick(KINDS)!;
  const isFleet = kind === 'fleet';
  return {
    kind: isFleet ? 'GameDeployment' : kind,
    ...(isFleet && { matchSeconds: random.pick([2, 2, 6, 50]) }),
    check,
    isInPlace: random.chance(0.6),
    replicas: 4 + random.below(2),
    canary: {
      steps: drawSteps(random, check),
      ...(check === 'background' && { backgroundHook: { templateName: 'errors', onFailure: drawOnFailure(random) } }),
      ...(random.chance(0.3) && { progressDeadlineAbort: true }),
      ...(random.chance(0.2) && { rollbackWindow: { revisions: 3 } }),
    },
    metric: {
      name: 'errors',
      interval: `${random.pick([2, 5, 30])}s`,
      ...(check === 'step' ? { count: 2 } : { failureLimit: 1 + random.below(2), inconclusiveLimit: random.below(3) }),
      provider: { prometheus: { address: 'http://prometheus', query: QUERY } },
    },
    stopSeconds: random.pick([0, 3, 12])!,
    hasCrashSignals: isFleet || random.chance(0.8),
  };
}
