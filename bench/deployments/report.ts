/** Formats the results of the `deployments` part. */
import { formatComparison, MEMORY_LINE, operationLines } from '../comparison.ts';
import type { DeploymentResult, DeploymentTurn } from './measure.ts';

export function formatDeploymentReport(result: DeploymentResult): string {
  const { count, podsEach, turns, idle, idleCount, idleSeconds } = result;
  const size = `${count} x ${podsEach}`;
  const aims = { speed: 'at least 0.8' };
  const table = formatComparison<DeploymentTurn>(turns, [
    ...operationLines<DeploymentTurn>(`create ${size}`, ({ create }) => create, aims),
    ...operationLines<DeploymentTurn>(`roll ${size}`, ({ roll }) => roll, aims),
    MEMORY_LINE,
    { label: 'history events per rollout', value: ({ eventsPerRollout }) => eventsPerRollout },
  ]);
  const text = `${table}\nIn both columns, the controller includes the native ReplicaSet controller.`;
  if (idle === undefined) return text;
  const memory = `${idle.kilobytesEach.toFixed(0)} KB each (aim: 50)`;
  return `${text}\n\n${idleCount} idle Deployments: ${idle.events} events in ${idleSeconds} s (aim: 0), ${memory}`;
}
