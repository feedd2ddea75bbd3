/**
 * Chooses the credentials that restic gets. Without keys or a complete identity, restic would ask the node's metadata
 * service, and so act as the node. It is therefore never started without one of them.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RESTIC_ACCOUNT } from '../../core/restic/names.ts';
import { SESSION_TOKEN_KEY, secretKeysOf } from '../../core/restic/protocol.ts';
import { AgentError } from '../agent-common/failure.ts';

export interface Credentials {
  environment: NodeJS.ProcessEnv;
  /** The values that no message may quote, the longest first. */
  secrets: string[];
}

/** What EKS injects for Pod Identity, and for IAM roles for service accounts. restic renews the keys that it gets for them. */
const IDENTITIES = [
  ['AWS_CONTAINER_CREDENTIALS_FULL_URI', 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE'],
  ['AWS_ROLE_ARN', 'AWS_WEB_IDENTITY_TOKEN_FILE'],
];

/** `directory` has a file for each key of the Secret. @throws AgentError if something is missing. */
export function readCredentials(
  directory: string,
  workloadIdentity: boolean | undefined,
  podEnvironment: NodeJS.ProcessEnv,
): Credentials {
  // A value from `kubectl create secret --from-file` often ends in a newline.
  const read = (key: string): string | undefined =>
    existsSync(join(directory, key)) ? readFileSync(join(directory, key), 'utf8').trim() || undefined : undefined;
  const { required, optional } = secretKeysOf({ workloadIdentity });
  const missing = required.filter((key) => !read(key));
  if (missing.length > 0)
    throw new AgentError('SecretNotFound', `The Secret of spec.secretName has no value for ${missing.join(', ')}`);
  const { 'ca.crt': authorities, ...variables } = Object.fromEntries(
    [...required, ...optional].map((key) => [key, read(key)]),
  );
  return {
    environment: {
      ...variables,
      ...(workloadIdentity && findIdentity(podEnvironment)),
      RESTIC_CACERT: authorities && join(directory, 'ca.crt'),
    },
    secrets: [...required, SESSION_TOKEN_KEY]
      .flatMap((key) => variables[key] ?? [])
      .toSorted((a, b) => b.length - a.length),
  };
}

function findIdentity(podEnvironment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const names = IDENTITIES.find((identity) => identity.every((name) => podEnvironment[name]));
  if (names === undefined)
    throw new AgentError(
      'IdentityNotFound',
      `spec.workloadIdentity: the restic pod got no identity. Give ServiceAccount ${RESTIC_ACCOUNT} in the pod's namespace and cluster the annotation eks.amazonaws.com/role-arn, or an EKS Pod Identity association`,
    );
  // AWS_REGION becomes part of the host name that gets the pod's token, so it must never come from the Secret.
  return Object.fromEntries([...names, 'AWS_REGION'].map((name) => [name, podEnvironment[name]]));
}
