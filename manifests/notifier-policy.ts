/** The admission policy that lets a Notifier use only a Secret that its author may read. Needs Kubernetes 1.30. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { notifiers } from '../kubernetes/resource-types.ts';
import { policyObjects } from './objects.ts';

export const NOTIFIER_POLICY = 'holdfast-notifier-secrets';

export function notifierPolicyObjects(): KubernetesObject[] {
  const { group, version, plural } = notifiers;
  const operations = ['CREATE', 'UPDATE'];
  return policyObjects(NOTIFIER_POLICY, {
    matchConstraints: {
      resourceRules: [{ apiGroups: [group], apiVersions: [version], resources: [plural], operations }],
    },
    matchConditions: [{ name: 'spec-changes', expression: 'oldObject == null || object.spec != oldObject.spec' }],
    validations: [
      {
        expression:
          'authorizer.group("").resource("secrets").namespace(request.namespace).name(object.spec.secretName).check("get").allowed()',
        messageExpression:
          '"spec.secretName: " + request.userInfo.username + " may not get Secret " + object.spec.secretName',
        reason: 'Forbidden',
      },
    ],
  });
}
