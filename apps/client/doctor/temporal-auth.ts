/** Checks that Temporal asks its callers for credentials. It judges by objects, and calls no address. */
import type { StatefulSet } from '../../../crds/deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { deployments, namespaces, type ObjectRef, statefulSets } from '../../../kubernetes/resource-types.ts';
import { describeSetValues } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, skipped, warning } from './findings.ts';
import {
  type ControllerContainer,
  type ControllerWorkload,
  describeReinstall,
  flagValue,
  type Installation,
} from './installation.ts';
import { ignoreForbidden } from './resources.ts';

const HARM = 'can skip every hook and stop every VM';

/** On the controller's pods. */
const KIND_LABEL = 'holdfast.dev/temporal';

/** With it, the only way to the trial Temporal leads through its proxy. */
const LOOPBACK_FLAG = '--ip=127.0.0.1';

const CREDENTIALS: Readonly<Record<string, string>> = {
  TEMPORAL_TLS_CLIENT_CERT_PATH: 'a client certificate',
  TEMPORAL_TLS_CLIENT_CERT_DATA: 'a client certificate',
  TEMPORAL_API_KEY: 'an API key',
  TEMPORAL_GRPC_META_AUTHORIZATION: 'an authorization header',
};

/** The labels and annotations with which a pod or its namespace joins Istio, Linkerd, Consul or Kuma. */
const MESH_KEYS = [
  'istio-injection',
  'istio.io/rev',
  'istio.io/dataplane-mode',
  'sidecar.istio.io/inject',
  'linkerd.io/inject',
  'consul.hashicorp.com/connect-inject',
  'kuma.io/sidecar-injection',
];
const MESH_OPT_OUTS = ['false', 'disabled', 'none'];

export async function checkTemporalAuth(context: DoctorContext): Promise<Finding[]> {
  const { client, installation } = context;
  const server = { namespace: installation.namespace, name: 'holdfast-temporal' };
  const trial = await findObject(client, statefulSets, server);
  const kind = installation.controller?.spec?.template.metadata?.labels?.[KIND_LABEL] ?? 'trial';
  if (trial && kind === 'trial') return [judgeTrial(installation, trial)];
  return [...(await checkServerInUse(context, server)), ...(trial ? [describeLeftover(server)] : [])];
}

/** `kubectl apply`, and Argo CD without pruning, leave it after a move to another Temporal. */
const describeLeftover = ({ namespace, name }: ObjectRef): Finding =>
  warning(
    'The trial Temporal still runs, but is no longer used',
    `Run \`kubectl delete statefulset ${name} --namespace ${namespace}\`.`,
  );

async function checkServerInUse(
  { client, installation }: DoctorContext,
  server: Required<ObjectRef>,
): Promise<Finding[]> {
  if (await findObject(client, deployments, server))
    return [ok("The chart's Temporal admits only client certificates")];
  if (installation.controller === undefined)
    return [skipped(`No controller is deployed in ${server.namespace}, so its credentials for Temporal are unknown`)];
  const namespace = await findObject(client, namespaces, { name: server.namespace }).catch(ignoreForbidden);
  return [judgeExternal(installation, installation.controller, namespace)];
}

/** A NetworkPolicy does not count, because many clusters ignore them. */
function judgeTrial(installation: Installation, { spec }: StatefulSet): Finding {
  const server = spec?.template.spec.containers[0] as ControllerContainer | undefined;
  if (server?.args?.includes(LOOPBACK_FLAG)) return ok('The trial Temporal admits only client certificates');
  return warning(
    `The trial Temporal lacks ${LOOPBACK_FLAG}. If it listens on the network, any pod that reaches it ${HARM}`,
    describeReinstall(installation),
  );
}

function judgeExternal(
  installation: Installation,
  controller: ControllerWorkload,
  namespace?: KubernetesObject,
): Finding {
  const container = controller.spec?.template.spec.containers[0] ?? {};
  const address =
    flagValue(container.args ?? [], '--temporal-address') ?? findEnv(container, 'TEMPORAL_ADDRESS')?.value;
  const subject = `The controller calls Temporal${address ? ` at ${address}` : ''}`;
  const credential = Object.entries(CREDENTIALS).find(([name]) => findEnv(container, name))?.[1];
  if (credential !== undefined) return ok(`${subject} with ${credential}. Whether Temporal demands one is not checked`);
  const source = findOtherSource(controller, namespace);
  if (source !== undefined)
    return skipped(`${subject} with no client certificate or API key in its variables, but ${source} may supply one`);
  const setValue =
    installation.release === undefined
      ? 'Set TEMPORAL_TLS_CLIENT_CERT_PATH and TEMPORAL_TLS_CLIENT_KEY_PATH for the controller.'
      : describeSetValues(installation, 'temporal.tls.clientCertificate.secretName=temporal-client');
  const createSecret = `kubectl create secret tls temporal-client --namespace ${installation.namespace} --cert tls.crt --key tls.key`;
  return warning(
    `${subject} with neither a client certificate nor an API key, so whoever reaches that address ${HARM}`,
    `Make Temporal demand client certificates, and store one with \`${createSecret}\`. ${setValue}`,
  );
}

/** The last definition of a variable counts, and an empty one is as good as none. */
function findEnv({ env = [] }: ControllerContainer, name: string): { value?: string } | undefined {
  const variable = env.findLast((each) => each.name === name);
  return variable?.value || variable?.valueFrom ? variable : undefined;
}

function findOtherSource({ spec }: ControllerWorkload, namespace: KubernetesObject | undefined): string | undefined {
  const [container = {}, ...sidecars] = spec?.template.spec.containers ?? [];
  if (container.envFrom?.length) return 'its envFrom';
  if (findEnv(container, 'TEMPORAL_CONFIG_FILE')) return 'its TEMPORAL_CONFIG_FILE';
  const hasNativeSidecar = spec?.template.spec.initContainers?.some(({ restartPolicy }) => restartPolicy === 'Always');
  if (sidecars.length > 0 || hasNativeSidecar) return 'a sidecar';
  // The pod's choice overrides that of its namespace.
  const choices = [spec?.template.metadata, namespace?.metadata]
    .map((metadata) => MESH_KEYS.flatMap((key) => metadata?.labels?.[key] ?? metadata?.annotations?.[key] ?? []))
    .find((values) => values.length > 0);
  return choices?.some((value) => !MESH_OPT_OUTS.includes(value)) ? 'a service mesh' : undefined;
}
