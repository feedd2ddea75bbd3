/** The status of a deleted game workload that waits for its servers. Its workflow writes none any more. */
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isReady } from '../pods/predicates.ts';
import { forceCommand } from '../pods/stop-commands.ts';
import { toCondition } from '../workload/status/conditions.ts';

const MAX_NAMED = 5;

/** It leaves out the counts and conditions that only a plan could keep true. */
export function buildDeletingStatus(
  { metadata, status = {} }: GameWorkload,
  pods: Pod[],
  nowMs: number,
): GameWorkloadStatus {
  const { currentRevision, updateRevision, labelSelector, config, conditions = [] } = status;
  const { namespace, generation: observedGeneration = 0 } = metadata;
  const names = pods.map((pod) => pod.metadata.name).sort();
  const [subject, object] =
    names.length === 1
      ? ['1 pod', 'it']
      : [`${names.length} pods`, names.length > MAX_NAMED ? 'the first ones' : 'them'];
  const message = `The deletion waits for the matches, hooks and players of ${subject}. To stop ${object} anyway: \`${forceCommand(namespace, names.slice(0, MAX_NAMED))}\``;
  const ready = toCondition(
    'Ready',
    { status: 'False', reason: 'Deleting', message },
    conditions,
    observedGeneration,
    nowMs,
  );
  const counts = { replicas: pods.length, readyReplicas: pods.filter(isReady).length };
  return { observedGeneration, ...counts, currentRevision, updateRevision, labelSelector, config, conditions: [ready] };
}
