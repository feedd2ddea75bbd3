/** What the API server and the admission server do around a review. test/integration/admission has the chart's real conditions. */
import type { Pod } from '../../../crds/kubernetes.ts';
import type { AdmissionPlugin, AdmissionResponse } from '../../../workers/admission/plugin.ts';
import { LOST } from './connection.ts';

/** Those by which the chart's deletion webhook selects pods. */
const LABELS = ['holdfast.dev/guard', 'holdfast.dev/protected'];

export const isAnnotated = ({ metadata }: Pod): boolean =>
  metadata.annotations?.['holdfast.dev/allow-removal'] === 'true';

export const isDeletionReviewed = (pod: Pod): boolean =>
  !isAnnotated(pod) && LABELS.some((key) => pod.metadata.labels?.[key] !== undefined);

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
