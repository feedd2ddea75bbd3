/** The canary steps, in the words of the page. */

import { describeSplit } from '../../../../core/rollout/step-parts.ts';
import type { Step } from '../../../../core/rollout/types.ts';
import type { StepProgress } from '../../../client/workload/description-types.ts';
import { formatDuration } from '../../protocol/duration.ts';
import type { StepRow } from '../../protocol/workload-page.ts';

export const toStepRows = (steps: readonly Step[], progress: readonly StepProgress[]): StepRow[] =>
  progress.map((each, index) => ({
    ...each,
    parts: steps[index] ? describeStep(steps[index]) : ['Update the remaining pods'],
  }));

function describeStep(step: Step): string[] {
  const { partition, canaryPods, ordinals, weight, canaryReplicas, hook, pause, onFailure } = step;
  const seconds = pause?.durationSeconds;
  const parts: Record<Exclude<keyof Step, 'onFailure'>, string | false | undefined> = {
    partition: partition !== undefined && `Update ${describeSplit({ partition })}`,
    canaryPods: canaryPods !== undefined && `Update ${describeSplit({ canaryPods })}`,
    ordinals: ordinals && `Update ${describeSplit({ ordinals })}`,
    canaryReplicas: canaryReplicas !== undefined && `Scale the canary to ${canaryReplicas}`,
    weight: weight !== undefined && `Send ${weight}% of the traffic`,
    hook: hook && `Run hook \`${hook.templateName}\`${onFailure === 'abort' ? ', abort if it fails' : ''}`,
    pause: pause && (seconds === undefined ? 'Wait for resume' : `Wait ${formatDuration(1000 * seconds)}`),
  };
  return Object.values(parts).filter((part) => typeof part === 'string');
}
