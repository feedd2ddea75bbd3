/** The places in which the canary annotation has no effect. deploy/manifests/canary-policy.ts has the same rule for `kubectl apply`. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';

const NO_EFFECT = `The annotation ${CANARY_ANNOTATION} has no effect`;
const USE_FIELD = 'Put the steps in spec.updateStrategy.canary.';

/** By kind. Only a Deployment can have the annotation, and not in its template. */
export const IGNORED_ANNOTATION: Readonly<Record<string, string>> = {
  Deployment: `${NO_EFFECT} on the pod template. Move it to metadata.annotations of the Deployment.`,
  GameDeployment: `${NO_EFFECT} on a GameDeployment. ${USE_FIELD}`,
  GameStatefulSet: `${NO_EFFECT} on a GameStatefulSet. ${USE_FIELD}`,
  StatefulSet: `${NO_EFFECT} on a StatefulSet, so no steps run. Use a GameStatefulSet, or spec.updateStrategy.rollingUpdate.partition.`,
  DaemonSet: `${NO_EFFECT} on a DaemonSet, so no steps run.`,
};

export const NOT_CONTROLLED = `${NO_EFFECT}, because Holdfast does not control the Deployments of this namespace, so no steps run. See the chart values deployments.mode and namespaces.`;

const hasAnnotation = (object: unknown): boolean =>
  CANARY_ANNOTATION in fieldsOf(fieldsOf(fieldsOf(object).metadata).annotations);

/** `object` need not be valid. */
export function findIgnoredAnnotation(kind: string, object: KubernetesObject): string | undefined {
  const isInTemplate = hasAnnotation(fieldsOf(fieldsOf(object).spec).template);
  const isIgnored = isInTemplate || (kind !== 'Deployment' && hasAnnotation(object));
  return isIgnored && Object.hasOwn(IGNORED_ANNOTATION, kind) ? IGNORED_ANNOTATION[kind] : undefined;
}
