/**
 * Explains why a bucket cannot be used. restic has one exit code for all of this, and prints the provider's message without
 * its error code. This is the only file that decides by those words. An unknown message is quoted with general advice.
 */
import { RESTIC_ACCOUNT } from '../../core/restic/names.ts';
import { AgentError } from '../agent-common/failure.ts';

export const BUCKET_FULL = 'BucketFull';

const IN_SECRET = 'in the Secret of spec.secretName';

/** Answers that no retry changes. */
const REFUSALS: [words: RegExp, explanation: string][] = [
  [
    /access key id you provided does not exist|InvalidAccessKeyId/i,
    `The server does not know AWS_ACCESS_KEY_ID ${IN_SECRET}`,
  ],
  [
    /signature we calculated does not match|SignatureDoesNotMatch/i,
    `AWS_SECRET_ACCESS_KEY ${IN_SECRET} is not the secret of its AWS_ACCESS_KEY_ID`,
  ],
  [
    /token has expired|token included in the request is (invalid|expired)|token is malformed/i,
    `AWS_SESSION_TOKEN ${IN_SECRET} is missing, wrong or expired`,
  ],
  [/bucket does not exist|NoSuchBucket/i, "The server has no bucket of the name in the repository's spec.url"],
  [
    /no credentials found/,
    `spec.workloadIdentity: the restic pod got no keys for its identity. Check that the role trusts ServiceAccount ${RESTIC_ACCOUNT}, and that the pod can reach and trust STS or the Pod Identity agent`,
  ],
  // The answer to a HEAD request has no body, so some providers say no more than this about a wrong key.
  [
    /Access ?Denied/i,
    `The server denied access to the bucket. Check the keys ${IN_SECRET}, or the role of spec.workloadIdentity, and their permissions`,
  ],
  [/x509: /, `The server's certificate is not trusted. Check the repository's spec.url, and ca.crt ${IN_SECRET}`],
];

const NO_CONNECTION =
  /dial tcp|connection reset|handshake timeout|server gave HTTP response|does not look like a TLS handshake/;

/** Those of MinIO, Ceph and Backblaze B2, and HTTP status 507. A limit on the rate of requests must not match. */
const FULL =
  /PutObject: .*(bucket quota exceeded|minimum free \w+ threshold|QuotaExceeded|storage cap exceeded|Insufficient Storage)/i;

export function explainRefusal(errors: string): string | undefined {
  const explanation = REFUSALS.find(([words]) => words.test(errors))?.[1];
  return explanation && `${explanation}: ${errors}`;
}

export const isBucketFull = (errors: string): boolean => FULL.test(errors);

/** `errors` are restic's, and empty if it has printed none. */
export function unreachable(errors: string): AgentError {
  const general =
    errors === '' || NO_CONNECTION.test(errors)
      ? "The bucket's server cannot be reached. Check the repository's spec.url, the network and NetworkPolicies"
      : `The bucket cannot be read. Check the repository's spec.url, the keys ${IN_SECRET}, and the network`;
  const message = explainRefusal(errors) ?? `${general}: ${errors || 'the server does not answer'}`;
  return new AgentError('RepositoryUnreachable', message);
}

export function bucketFull(errors: string): AgentError {
  const advice = errors.includes('Save(<lock/')
    ? 'The bucket is too full even for the lock that restic needs to remove data. Raise its quota a little, and then'
    : 'The bucket is full. Raise its quota, or';
  return new AgentError(
    BUCKET_FULL,
    `${advice} free space with holdfast forget or a lower keep in a schedule: ${errors}`,
  );
}
