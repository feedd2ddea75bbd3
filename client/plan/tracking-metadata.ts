/** The labels and annotations that Flux and Argo CD add to each object that they apply. No manifest has them. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { managedFieldsOf } from '../workload/managed-fields.ts';

const TRACKING_KEY =
  /^(?:kustomize|helm)\.toolkit\.fluxcd\.io\/|^argocd\.argoproj\.io\/(?:instance|tracking-id|installation-id)$/;
/** Argo CD tracks by this label before version 3. Charts set it too. */
const INSTANCE_LABEL = 'app.kubernetes.io/instance';

export function withTrackingMetadata(manifest: KubernetesObject, live: KubernetesObject): KubernetesObject {
  const isArgo = managedFieldsOf(live).some(({ manager }) => manager.startsWith('argocd'));
  const metadata = { ...manifest.metadata };
  for (const field of ['labels', 'annotations'] as const) {
    const tracking = Object.entries(live.metadata[field] ?? {}).filter(
      ([key]) => TRACKING_KEY.test(key) || (isArgo && key === INSTANCE_LABEL),
    );
    if (tracking.length > 0) metadata[field] = { ...Object.fromEntries(tracking), ...metadata[field] };
  }
  return { ...manifest, metadata };
}
