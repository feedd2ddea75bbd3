/** Checks the Secrets of the chart's Temporal, and that its pods have the current authority. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  AUTHORITY_SECRET,
  CLIENT_SECRET,
  mountsServerSecret,
  predatesAuthority,
  SERVER_SECRET,
  TEMPORAL_NAME,
} from '../../../core/installation/temporal-pods.ts';
import type { Secret } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { secrets } from '../../../kubernetes/resource-types.ts';
import { findCertificateFault } from './certificate.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, orOk, problem } from './findings.ts';
import { listTemporalPods, type TemporalServer } from './temporal-pods.ts';

export async function checkTemporalCertificates(
  context: DoctorContext,
  server: TemporalServer | undefined,
): Promise<Finding[]> {
  if (server?.spec === undefined || !mountsServerSecret(server.spec.template.spec)) return [];
  const { namespace } = context.installation;
  const read = (name: string): Promise<Secret | undefined> => findObject(context.client, secrets, { namespace, name });
  const subjectOf = (name: string): string => `The Secret ${namespace}/${name}`;
  const repair = `A running controller repairs this within a minute. If none does, run \`kubectl delete pod --namespace ${namespace} --selector app.kubernetes.io/component=controller\`, and read the new pods' log.`;
  const authority = await read(AUTHORITY_SECRET);
  if (authority === undefined) return [problem(`${subjectOf(AUTHORITY_SECRET)} is missing`, repair)];
  if (!hasKeyPair(authority)) {
    const fix = `Restore it, or have the controller replace it: \`kubectl delete secret ${AUTHORITY_SECRET} --namespace ${namespace}\`.`;
    return [problem(`${subjectOf(AUTHORITY_SECRET)} has no tls.crt with its tls.key`, fix)];
  }
  const checkIssued = async (name: string, host?: string): Promise<Finding[]> => {
    const secret = await read(name);
    if (secret === undefined) return [problem(`${subjectOf(name)} is missing`, repair)];
    if (!hasKeyPair(secret)) return [problem(`${subjectOf(name)} has no tls.crt with its tls.key`, repair)];
    const issued = { chain: fileOf(secret, 'tls.crt'), caBundle: fileOf(authority, 'tls.crt'), host };
    const fault = findCertificateFault({ ...issued, issuer: `secret/${AUTHORITY_SECRET}` }, context.nowMs);
    const subject = `The certificate in the Secret ${namespace}/${name}`;
    return fault ? [{ status: fault.status, message: `${subject} ${fault.message}`, fix: repair }] : [];
  };
  const findings = await Promise.all([
    checkIssued(SERVER_SECRET, TEMPORAL_NAME),
    checkIssued(CLIENT_SECRET),
    checkTrust(context, authority),
  ]);
  return orOk(findings.flat(), "Temporal's certificates are valid");
}

async function checkTrust(context: DoctorContext, authority: Secret): Promise<Finding[]> {
  const stale = (await listTemporalPods(context)).filter((pod) => predatesAuthority(pod, authority));
  const names = stale.map(({ metadata }) => metadata.name).join(' ');
  if (names === '') return [];
  const fix = `Unless the controller does so within a minute, run \`kubectl delete pod ${names} --namespace ${context.installation.namespace}\`.`;
  return [problem(`The authority in secret/${AUTHORITY_SECRET} has changed since Temporal started`, fix)];
}

const fileOf = ({ data }: Secret, key: string): string => Buffer.from(data?.[key] ?? '', 'base64').toString();

function hasKeyPair(secret: Secret): boolean {
  try {
    return new X509Certificate(fileOf(secret, 'tls.crt')).checkPrivateKey(createPrivateKey(fileOf(secret, 'tls.key')));
  } catch {
    return false;
  }
}
