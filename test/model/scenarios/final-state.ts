import { isReady } from '../../../core/pods/predicates.ts';
import type { ScenarioWorkload } from './workload.ts';

/** Describes the final pods and rollout progress in a form that does not depend on the order of events. */
export function describeFinalState(workload: ScenarioWorkload): string[] {
  const pods = workload.active().map((pod) => {
    const name = workload.kind === 'GameStatefulSet' ? pod.metadata.name : 'a pod';
    const images = pod.spec.containers.map(({ image }) => image).join(' and ');
    const revision = pod.metadata.labels?.['controller-revision-hash'];
    return `${name} of ${revision} with ${images}${isReady(pod) ? '' : ', not ready'}`;
  });
  const { rollout: link, stableRevision } = workload.workflows.state;
  const view = link?.view;
  const rollout = view == null ? 'no rollout' : `rollout ${view.phase} at step ${view.stepIndex} of ${view.stepCount}`;
  return [...pods.sort(), `stable revision is ${stableRevision}`, rollout];
}
