/** Checks the admission webhooks by their configuration and their Service, wherever the server runs. */
import { SERVICE_NAME_LABEL } from '../../../core/well-known-keys.ts';
import { CERTIFICATE_SECRET_ANNOTATION, EVICTION_WEBHOOK } from '../../../crds/api.ts';
import type { EndpointSlice } from '../../../crds/gateway.ts';
import type { ServiceRef, Webhook, WebhookConfiguration } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { endpointSlices, pods, secrets, webhookConfigurations } from '../../../kubernetes/resource-types.ts';
import { findCertificateFault } from './certificate.ts';
import { RUN_SETUP_JOB } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, problem, skipped } from './findings.ts';
import { describeReinstall, flagValue } from './installation.ts';
import { builtIn } from './resources.ts';

const CONFIGURATION = 'holdfast';
const ADMISSION_SERVICE = 'holdfast-admission';
const KEPT_SECRET = 'holdfast-admission-kept';
const TLS_VOLUME = 'admission-tls';

const services = builtIn('', 'Service', true);

export const readConfiguration = ({
  client,
}: Pick<DoctorContext, 'client'>): Promise<WebhookConfiguration | undefined> =>
  findObject(client, webhookConfigurations, { name: CONFIGURATION });

export const evictionWebhookOf = (configuration: WebhookConfiguration | undefined): Webhook | undefined =>
  configuration?.webhooks?.find(({ name }) => name === EVICTION_WEBHOOK);

/** All webhooks share one Service and one CA. */
export async function checkWebhook(context: DoctorContext, webhooks: Webhook[]): Promise<Finding[]> {
  const { client, installation } = context;
  if (webhooks.length === 0) {
    const service = await findObject(client, services, { namespace: installation.namespace, name: ADMISSION_SERVICE });
    if (service === undefined) return [ok('The admission server is not installed')];
    const message = `The Service ${ADMISSION_SERVICE} exists, but the ValidatingWebhookConfiguration ${CONFIGURATION} is missing or empty`;
    return [problem(message, describeReinstall(installation))];
  }
  const service = webhooks[0]?.clientConfig.service;
  if (service === undefined) return [skipped('The webhooks use a URL, not a Service')];
  const ready = (await listEndpoints(context, service)).filter(({ conditions }) => conditions?.ready !== false);
  const subject = `The Service ${service.namespace}/${service.name}`;
  if (ready.length > 0) return [ok(`${subject} has ${ready.length} ready endpoint${ready.length === 1 ? '' : 's'}`)];
  const args = installation.controller?.spec?.template.spec.containers[0]?.args ?? [];
  const server = flagValue(args, '--admission-plugins')
    ? `${installation.controller?.kind?.toLowerCase()}/holdfast`
    : `deployment/${service.name}`;
  const fix = `See why its pods are not ready: \`kubectl describe --namespace ${service.namespace} service/${service.name} ${server}\`.`;
  const effect = webhooks.some(({ name }) => name === EVICTION_WEBHOOK)
    ? 'evictions and deletions of game servers are refused'
    : 'requests pass without its review';
  return [problem(`${subject} has no ready endpoint, so ${effect}`, fix)];
}

async function listEndpoints(
  { client }: DoctorContext,
  { namespace, name }: ServiceRef,
): Promise<NonNullable<EndpointSlice['endpoints']>> {
  const { items } = await client.list(endpointSlices, {
    namespace,
    labelSelector: `${SERVICE_NAME_LABEL}=${name}`,
  });
  return items.flatMap(({ endpoints }) => endpoints ?? []);
}

export async function checkCertificate(
  context: DoctorContext,
  configuration: WebhookConfiguration | undefined,
): Promise<Finding[]> {
  const webhooks = configuration?.webhooks ?? [];
  const { service, caBundle } = webhooks[0]?.clientConfig ?? {};
  if (service === undefined) return [];
  if (webhooks.some(({ clientConfig }) => !clientConfig.caBundle)) {
    const fix =
      `If the chart generates the certificate, ${RUN_SETUP_JOB}. ` +
      'Otherwise set admission.tls.caBundle, or check that cert-manager has issued admission.tls.certManagerCertificate.';
    return [problem('A webhook has no caBundle, so the API server does not trust the admission server', fix)];
  }
  const { namespace } = service;
  const generated = configuration?.metadata.annotations?.[CERTIFICATE_SECRET_ANNOTATION];
  const mounted = generated ?? (await findSecretName(context, service));
  const name = mounted ?? ADMISSION_SERVICE;
  const secret = await findObject(context.client, secrets, { namespace, name });
  const host = `${service.name}.${namespace}.svc`;
  const reissue = describeReissue(context, name);
  const issue = `Issue a certificate for ${host}, from the CA in the webhooks' caBundle.`;
  if (secret === undefined && mounted !== undefined) {
    const message = `The Secret ${namespace}/${name} is missing, so no new pod of the admission server can start`;
    return [problem(message, reissue ?? issue)];
  }
  const certificate = secret?.data?.['tls.crt'];
  if (certificate === undefined) return [skipped(`There is no certificate in the Secret ${namespace}/${name}`)];
  const decode = (base64 = ''): string => Buffer.from(base64, 'base64').toString();
  const fault = findCertificateFault({ chain: decode(certificate), caBundle: decode(caBundle), host }, context.nowMs);
  const subject = `The certificate in the Secret ${namespace}/${name}`;
  if (fault === undefined) return [ok(`${subject} is valid`)];
  const both = name === KEPT_SECRET ? `, and ${ADMISSION_SERVICE} if it exists` : '';
  const fix = reissue === undefined ? issue : `Delete the Secret${both}. ${reissue}`;
  return [{ status: fault.status, message: `${subject} ${fault.message}`, fix }];
}

/** Undefined for a Secret that the user supplies. */
function describeReissue({ installation }: DoctorContext, name: string): string | undefined {
  const byItself = 'A running controller creates another within a minute.';
  if (name === ADMISSION_SERVICE) return `${byItself} So does the chart. ${describeReinstall(installation)}`;
  return name === KEPT_SECRET ? `${byItself} Otherwise ${RUN_SETUP_JOB}.` : undefined;
}

/** Users can supply a Secret of any name, so ask a pod of the Service which one it mounts. */
async function findSecretName(context: DoctorContext, service: ServiceRef): Promise<string | undefined> {
  const name = (await listEndpoints(context, service)).find(({ targetRef }) => targetRef)?.targetRef?.name;
  const pod = name && (await findObject(context.client, pods, { namespace: service.namespace, name }));
  const volumes = (pod ? (pod.spec.volumes ?? []) : []) as { name: string; secret?: { secretName?: string } }[];
  return volumes.find((volume) => volume.name === TLS_VOLUME)?.secret?.secretName;
}
