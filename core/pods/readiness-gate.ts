/** Decides which new pods get the readiness gate. Only in-place updates and `leaveServices` need it, and it costs a write per pod. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { GATE_OMITTED_ANNOTATION, READINESS_GATE } from '../well-known-keys.ts';
import { hasReadinessGate } from './predicates.ts';

/** Go clients write an unset lifecycle hook as `{}`, so only its `hook` field counts. */
function mayUpdateInPlace(workload: GameWorkload): boolean {
  const { updateStrategy, preInplaceUpdateStrategy, postInplaceUpdateStrategy } = workload.spec;
  return (
    isGameStatefulSet(workload) ||
    (updateStrategy?.type ?? 'RollingUpdate') !== 'RollingUpdate' ||
    updateStrategy?.inPlaceUpdateStrategy !== undefined ||
    preInplaceUpdateStrategy?.hook !== undefined ||
    postInplaceUpdateStrategy?.hook !== undefined
  );
}

/** Adds the readiness gate to a new pod, or records that it was omitted. A gate that the template lists is kept. */
export function withReadinessGate(workload: GameWorkload, pod: Pod): Pod {
  if (workload.spec.disableReadinessGate === true || hasReadinessGate(pod)) return pod;
  if (!mayUpdateInPlace(workload) && !workload.spec.players?.leaveServices) {
    const annotations = { ...pod.metadata.annotations, [GATE_OMITTED_ANNOTATION]: 'true' };
    return { ...pod, metadata: { ...pod.metadata, annotations } };
  }
  const readinessGates = [...(pod.spec.readinessGates ?? []), { conditionType: READINESS_GATE }];
  return { ...pod, spec: { ...pod.spec, readinessGates } };
}

/**
 * Whether the pod should leave service before its containers restart, but cannot. A gate cannot be added to an existing
 * pod. Pods that never had one for another reason, such as adopted pods, are patched in service.
 */
export const lacksRequiredGate = ({ spec }: GameWorkload, pod: Pod): boolean =>
  spec.disableReadinessGate !== true &&
  pod.metadata.annotations?.[GATE_OMITTED_ANNOTATION] === 'true' &&
  !hasReadinessGate(pod);
