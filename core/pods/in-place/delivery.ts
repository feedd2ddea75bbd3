/**
 * The steps that bring new ConfigMap contents into a running pod. The pod gets a record, its copies are written, and one
 * patch gives it the new revision. Only that patch costs a sync of the kubelet, which then reads the copies.
 * See docs/write-protocol.md.
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { READINESS_GATE } from '../../well-known-keys.ts';
import { conditionOf } from '../predicates.ts';

/**
 * The record: a condition that is no gate, so the kubelet ignores it. Its message is the state of an unfinished update to
 * the revision that the pod has. So if the patch never comes, the pod gets its own content again, and restarts with that.
 */
export const COPIES_CONDITION = 'holdfast.dev/WritingConfig';

/** The kubelet does not report that it has updated a volume. It normally does so within 0.2 s of the start of a sync. */
export const FILES_MS = 500;
/** After one sync of a pod, the next waits for the kubelet's list of containers, which comes once a second. */
export const DELIVERY_MS = 1_000 + FILES_MS;

export interface Delivery {
  /**
   * - `write`: the copies may have any content. The patch that ends this step makes the kubelet read them.
   * - `deliver`: a container that restarted now could still find the old files.
   * - `resync`: the kubelet may have had the pod's change before the copy's, so another patch has made it read again.
   */
  step: 'write' | 'deliver' | 'resync';
  slots: number[];
  /** When the step's wait ends, in epoch milliseconds. */
  untilMs: number;
  /** The patch has also closed the readiness gate, so the wait counts from the kubelet's Ready=False instead. */
  awaitsSync?: true;
  /** The update is a reload, or a hot patch through the loader. */
  staysInService?: true;
}

export function parseDelivery(value: unknown): Delivery | undefined {
  const { step, slots, untilMs, awaitsSync, staysInService } = fieldsOf(value);
  if (step !== 'write' && step !== 'deliver' && step !== 'resync') return undefined;
  return {
    step,
    slots: itemsOf(slots).filter((slot) => typeof slot === 'number'),
    untilMs: Number(untilMs) || 0,
    ...(awaitsSync === true && { awaitsSync }),
    ...(staysInService === true && { staysInService }),
  };
}

/** Whether no container may be patched yet. */
export const isDelivering = (delivery: Delivery | undefined): delivery is Delivery & { step: 'write' | 'deliver' } =>
  delivery !== undefined && delivery.step !== 'resync';

/** Takes over the slots of an unfinished delivery, whose write may be missing or still on its way. */
export function startDelivery(
  slots: number[] | undefined,
  unfinished: Delivery | undefined,
  { staysInService, awaitsSync }: Record<'staysInService' | 'awaitsSync', boolean>,
  nowMs: number,
): Delivery | undefined {
  if (slots === undefined && unfinished === undefined) return undefined;
  return {
    step: 'deliver',
    slots: [...new Set([...(slots ?? []), ...(unfinished?.slots ?? [])])],
    untilMs: nowMs + DELIVERY_MS,
    ...(awaitsSync && { awaitsSync }),
    ...(staysInService && { staysInService }),
  };
}

export function advanceDelivery(
  delivery: Delivery | undefined,
  hasReloads: boolean,
  nowMs: number,
): Delivery | undefined {
  const wait = { untilMs: nowMs + DELIVERY_MS, awaitsSync: undefined };
  if (delivery?.step === 'write') return { ...delivery, step: 'deliver', ...wait };
  return delivery?.step === 'deliver' && hasReloads ? { ...delivery, step: 'resync', ...wait } : undefined;
}

/** Whether a Ready=False for a readiness gate could only come from a sync that begins after this gate has closed. */
export function wouldReportSync(pod: Pod): boolean {
  const [ready, gate] = [conditionOf(pod, 'Ready'), conditionOf(pod, READINESS_GATE)];
  if (ready?.status !== 'True' || gate?.status !== 'True' || pod.spec.readinessGates?.length !== 1) return false;
  // Otherwise the answer to an earlier closing may still be on its way.
  return (ready.lastTransitionTime ?? '') >= (gate.lastTransitionTime ?? '');
}
