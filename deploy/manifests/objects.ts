/** Constructors for the objects of an installation. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';

const POLICY_API = 'admissionregistration.k8s.io/v1';

export function object(
  apiVersion: string,
  kind: string,
  metadata: KubernetesObject['metadata'],
  fields: object = {},
): KubernetesObject {
  return { apiVersion, kind, metadata, ...fields };
}

/** CEL for an optional annotation of the object or template at `path`. */
export const annotationOf = (path: string, key: string = CANARY_ANNOTATION): string =>
  `${path}.?metadata.?annotations[?"${key}"]`;
export const hasCanary = (path: string): string => `${annotationOf(path)}.hasValue()`;

/** A namespaceSelector. DigitalOcean's check before an upgrade reports each policy that can deny a core object there. */
export const OUTSIDE_SYSTEM = {
  matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system'] }],
};

export const policyBinding = (name: string, spec: object): KubernetesObject =>
  object(POLICY_API, 'ValidatingAdmissionPolicyBinding', { name }, { spec });

/** A ValidatingAdmissionPolicy, and the binding that enforces it in all namespaces. */
export function policyObjects(
  name: string,
  spec: object,
  action: 'Deny' | 'Warn' = 'Deny',
  bindingFields: object = {},
): KubernetesObject[] {
  return [
    object(POLICY_API, 'ValidatingAdmissionPolicy', { name }, { spec: { failurePolicy: 'Fail', ...spec } }),
    policyBinding(name, { policyName: name, validationActions: [action], ...bindingFields }),
  ];
}
