/** Keeps the proxies of Istio and Linkerd out of a pod. Other injectors ignore this. */
import type { ObjectMeta } from '../../crds/kubernetes.ts';

/** Istio reads the label, or in older versions the annotation. */
export const MESH_OPT_OUT = {
  labels: { 'sidecar.istio.io/inject': 'false', 'istio.io/dataplane-mode': 'none' },
  annotations: { 'sidecar.istio.io/inject': 'false', 'linkerd.io/inject': 'disabled' },
};

export const withMeshOptOut = (metadata: ObjectMeta): ObjectMeta => ({
  ...metadata,
  labels: { ...MESH_OPT_OUT.labels, ...metadata.labels },
  annotations: { ...MESH_OPT_OUT.annotations, ...metadata.annotations },
});
