/**
 * Describes why a cluster cannot be used. A kubeconfig can lead to any server, so no message quotes a response. Nor does
 * one name a network error, which would differ between replicas.
 */
import type { ClusterProblem } from '../../../core/release/types.ts';
import { RELEASE_MEMBER_ROLE } from '../../../crds/api.ts';
import type { CommandSpec } from '../../../crds/command.ts';
import { errorCode, isPermanentTlsError } from '../../../kubernetes/connection-errors.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { commands } from '../../../kubernetes/resource-types.ts';
import type { Watch } from '../../../kubernetes/watch-group.ts';

export const UNREACHABLE: ClusterProblem = { reason: 'ClusterUnreachable', message: 'The API server does not respond' };
const CREDENTIALS_REJECTED = 'The API server rejects the credentials, which may have expired';
const NEEDS_ROLE = `it needs the ClusterRole ${RELEASE_MEMBER_ROLE} there`;

/** Returns undefined unless the errors show a cause that waiting does not fix. */
export function findRefusal(failures: readonly Watch[], namespace: string): ClusterProblem | undefined {
  if (failures.some(({ error }) => isApiError(error, 'unauthorized')))
    return { reason: 'ClusterForbidden', message: CREDENTIALS_REJECTED };
  const forbidden = failures.filter(({ error }) => isApiError(error, 'forbidden')).map(({ type }) => type.plural);
  if (forbidden.length > 0) {
    const message = `The account may not list and watch ${forbidden.join(', ')} in namespace ${namespace}: ${NEEDS_ROLE}`;
    return { reason: 'ClusterForbidden', message };
  }
  if (failures.some(({ error }) => isPermanentTlsError(error))) {
    const message = "The TLS handshake fails: check the server's address and the certificates in the kubeconfig";
    return { reason: 'InvalidKubeconfig', message };
  }
  if (failures.some(({ error }) => errorCode(error)?.startsWith('ERR_OSSL_'))) {
    const message = 'client-certificate-data and client-key-data in the kubeconfig are not a certificate and its key';
    return { reason: 'InvalidKubeconfig', message };
  }
  const oversized = failures.find(({ error }) => isApiError(error, 'tooLarge'))?.error;
  if (oversized)
    return { reason: 'ClusterUnreachable', message: `The API server sends too much: ${oversized.message}` };
  const missing = failures.filter(({ error }) => isApiError(error, 'notFound'));
  if (missing.length === 0) return undefined;
  const message = missing.every(({ type }) => type === commands)
    ? 'The cluster has no Command CRD: install or upgrade Holdfast there'
    : 'The server is not a Kubernetes API server';
  return { reason: 'ClusterUnreachable', message };
}

export function describeSendError(error: unknown, { verb, target }: Pick<CommandSpec, 'verb' | 'target'>): string {
  if (isApiError(error, 'unauthorized')) return CREDENTIALS_REJECTED;
  if (isApiError(error, 'forbidden'))
    return `The account may not send ${verb} to ${target.kind} ${target.name}, or a quota or policy forbids it: ${NEEDS_ROLE}`;
  if (isApiError(error, 'invalid', 'badRequest', 'notFound'))
    return `The API server rejects the Command ${verb}: its cluster needs the same version of Holdfast`;
  if (isApiError(error) && error.status !== undefined) return `The API server responds with status ${error.status}`;
  return UNREACHABLE.message;
}
