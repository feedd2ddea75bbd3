/** What the API server and the admission server do around a review. test/integration/admission has the chart's real conditions. */
import type { Pod } from '../../../crds/kubernetes.ts';
import type { AdmissionPlugin, AdmissionResponse } from '../../../workers/admission/plugin.ts';
import { LOST } from './connection.ts';

/** Those by which the chart's deletion webhook selects pods. */
const LABELS = ['holdfast.dev/guard', 'holdfast.dev/protected'];

/** The annotations by which a person lets a pod go. */
export const ALLOWANCES = {
  force: 'holdfast.dev/allow-removal',
  skipHook: 'holdfast.dev/allow-removal-without-hook',
};

export const skipsHook = ({ metadata }: Pod): boolean => metadata.annotations?.[ALLOWANCES.skipHook] === 'true';

export const isAnnotated = (pod: Pod): boolean =>
  skipsHook(pod) || pod.metadata.annotations?.[ALLOWANCES.force] === 'true';

export const isDeletionReviewed = (pod: Pod): boolean =>
  !skipsHook(pod) && LABELS.some((key) => pod.metadata.labels?.[key] !== undefined);

export const UNANSWERED: AdmissionResponse = { allowed: false, message: 'failed calling webhook' };

/** A deletion has a user, and an eviction has none. */
export async function callWebhook(plugin: AdmissionPlugin, pod: Pod, username?: string): Promise<AdmissionResponse> {
  const request = username
    ? ({ operation: 'DELETE', oldObject: { ...pod }, userInfo: { username } } as const)
    : ({ operation: 'CREATE', subResource: 'eviction', object: { metadata: pod.metadata } } as const);
  try {
    return await plugin({ uid: '', namespace: 'default', ...request }, new AbortController().signal);
  } catch (error) {
    if (error !== LOST) throw error;
    return { allowed: false, message: 'Holdfast could not check this request', isError: true };
  }
}
