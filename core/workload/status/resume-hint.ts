/** Formats commands that a user can copy from a status message to resume or retry a rollout. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import {
  boundCommand,
  resumeToken,
  type SignalOptions,
  temporalNamespaceFlags,
  temporalSignalCommand,
} from '../../rollout/command-text.ts';
import type { RolloutView } from '../../rollout/types.ts';
import { joinWithOr } from '../../util/status-message.ts';
import { objectWorkflowId } from '../../util/workflow-id.ts';
import { RESUME_ANNOTATION } from '../../well-known-keys.ts';

interface WorkloadRef {
  kind: string;
  metadata: { namespace?: string; name: string };
}

const rolloutIdOf = ({ kind, metadata: { namespace, name } }: WorkloadRef) =>
  `${objectWorkflowId(kind, namespace ?? 'default', name)}/rollout`;

/** The Temporal CLI command line that signals the workload's rollout. */
export const signalCommand = (workload: WorkloadRef, command: string, options: SignalOptions = {}): string =>
  temporalSignalCommand(rolloutIdOf(workload), command, options);

/** The equivalent `holdfast` and `temporal` command lines, in backticks. */
const formatCommandLines = (workload: WorkloadRef, command: string, options: SignalOptions): string[] => [
  `\`${boundCommand(command, workload, options, ...temporalNamespaceFlags(options.temporalNamespace))}\``,
  `\`${signalCommand(workload, command, options)}\``,
];

/** Offers both command lines as alternatives. */
export const formatCommandHint = (workload: WorkloadRef, command: string, options: SignalOptions): string =>
  joinWithOr(formatCommandLines(workload, command, options));

type RolloutPosition = Pick<RolloutView, 'stepIndex' | 'temporalNamespace' | 'followsUnapproved'>;

/** Lists every way to end the current pause. Includes `paused: false` only if the spec has `paused: true`. */
export function formatResumeOptions(
  workload: GameWorkload,
  revision: string,
  { stepIndex: step, temporalNamespace, followsUnapproved }: RolloutPosition,
): string {
  const options = [
    ...formatCommandLines(workload, 'resume', { revision, step, temporalNamespace }),
    `the annotation ${RESUME_ANNOTATION}: ${resumeToken(revision, step)}`,
  ];
  if (workload.spec.updateStrategy?.paused === true && !followsUnapproved)
    options.push('spec.updateStrategy.paused: false');
  return joinWithOr(options);
}
