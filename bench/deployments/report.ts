/** Formats the results of the `deployments` part. */
import { formatTable } from '../../cli/table.ts';
import { median } from '../median.ts';
import type { DeploymentResult, Timing } from './measure.ts';

const PROCESSES = ['kube-apiserver', 'kube-controller-manager', 'operator', 'temporal'];

const medianSeconds = (timings: Timing[]): number => median(timings.map(({ seconds }) => seconds));

export function formatDeploymentReport(result: DeploymentResult): string {
  const { count, podsEach, rounds, native, holdfast, idle } = result;
  const formatRows = (operation: string, ofNative: Timing[], ofHoldfast: Timing[]): string[][] =>
    Object.entries({ native: ofNative, holdfast: ofHoldfast }).map(([controller, timings]) => [
      operation,
      controller,
      timings.map(({ seconds }) => seconds.toFixed(1)).join(' '),
      ((count * podsEach) / medianSeconds(timings)).toFixed(0),
      (medianSeconds(ofNative) / medianSeconds(timings)).toFixed(2),
      ...PROCESSES.map((name) => (median(timings.map(({ cpuMs }) => cpuMs[name] ?? 0)) / 1000).toFixed(1)),
    ]);
  const headings = [
    'OPERATION',
    'CONTROLLER',
    'SECONDS',
    'PODS/S',
    'OF NATIVE',
    ...PROCESSES.map((name) => name.toUpperCase()),
  ];
  return [
    `${count} Deployments of ${podsEach} pods, medians of ${rounds} rolls (aim: 0.8 of native). The last columns are CPU seconds.`,
    '',
    formatTable(headings, [
      ...formatRows('create', [native.create], [holdfast.create]),
      ...formatRows('roll', native.rolls, holdfast.rolls),
    ]),
    '',
    `History events per rollout: ${result.eventsPerRollout.toFixed(0)}`,
    `${result.idleCount} idle Deployments: ${idle.events} events in ${result.idleSeconds} s (aim: 0), ${idle.kilobytesEach.toFixed(0)} KB each (aim: 50)`,
  ].join('\n');
}
