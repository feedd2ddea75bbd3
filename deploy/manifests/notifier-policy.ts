/** The admission policy that lets a Notifier use only a Secret that its author may read. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { notifiers } from '../../kubernetes/resource-types.ts';
import { authorPolicy, secretValidation } from './author-policy.ts';

const NOTIFIER_POLICY = 'holdfast-notifier-secrets';

export const notifierPolicyObjects = (): KubernetesObject[] =>
  authorPolicy(NOTIFIER_POLICY, notifiers, { validations: [secretValidation('spec.secretName')] });
