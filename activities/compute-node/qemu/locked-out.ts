/** Finds the workloads of a namespace that the policy for namespaces with VMs would keep from starting pods. */
import pLimit from 'p-limit';
import { HASH_LABEL } from '../../../core/deployment/replica-sets.ts';
import { BASELINE_CHECK_LABEL, VM_BASELINE_CHECK } from '../../../core/pods/pod-security.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import type { ObjectMeta, Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import {
  cronJobs,
  daemonSets,
  deployments,
  pods,
  type ResourceType,
  statefulSets,
} from '../../../kubernetes/resource-types.ts';

interface Template {
  metadata?: Partial<ObjectMeta>;
  spec: Pod['spec'];
}

const CONCURRENT_CHECKS = 8;

/** Returns the kind and name of each. The API server decides, in dry runs to which a second binding applies the policy. */
export async function listLockedOutWorkloads(client: KubernetesClient, namespace: string): Promise<string[]> {
  const { items } = await client.list(pods, { namespace });
  const running = items.filter((pod) => isActive(pod) && pod.spec.serviceAccountName !== AGENT_ACCOUNT);
  const types = [deployments, statefulSets, daemonSets, cronJobs];
  const listed = await Promise.all(types.map((type) => listTemplates(client, type, namespace)));
  // A template replaces the pods of its workload, because it says what starts next.
  const templates = new Map([...running.map(toTemplate), ...listed.flat()]);
  const refused = await pLimit(CONCURRENT_CHECKS).map([...templates], async ([name, template]) =>
    (await isRefused(client, namespace, template)) ? [name] : [],
  );
  return refused.flat().sort();
}

/** Without its labels, the pod gets no second copy of an injected sidecar. */
function toTemplate({ metadata, spec }: Pod): [string, Template] {
  const { kind = 'Pod', name = metadata.name } = metadata.ownerReferences?.find(({ controller }) => controller) ?? {};
  const hash = kind === 'ReplicaSet' ? metadata.labels?.[HASH_LABEL] : undefined;
  const workload = hash === undefined ? `${kind} ${name}` : `Deployment ${name.replace(`-${hash}`, '')}`;
  return [
    workload,
    { metadata: { annotations: metadata.annotations }, spec: { ...spec, ephemeralContainers: undefined } },
  ];
}

async function listTemplates(
  client: KubernetesClient,
  type: ResourceType,
  namespace: string,
): Promise<[string, Template][]> {
  try {
    const { items } = await client.list(type, { namespace });
    return items.map((item) => {
      const spec = fieldsOf(fieldsOf(item).spec);
      const template = spec.template ?? fieldsOf(fieldsOf(spec.jobTemplate).spec).template;
      return [`${type.kind} ${item.metadata.name}`, template as Template];
    });
  } catch (error) {
    // The permission comes with the policy, so an installation without VMs has neither.
    if (isApiError(error, 'forbidden')) return [];
    throw error;
  }
}

/** A webhook chooses the status of its denial. The other errors can pass, and say nothing about the pod. */
const isDenial = (status = 0): boolean => status >= 400 && status < 500 && ![401, 408, 429].includes(status);

async function isRefused(client: KubernetesClient, namespace: string, { metadata, spec }: Template): Promise<boolean> {
  // A StatefulSet adds the volumes of its claim templates to each pod.
  const mounts = [...spec.containers, ...(spec.initContainers ?? [])].flatMap((container) =>
    [container.volumeMounts ?? [], container.volumeDevices ?? []].flat(),
  );
  const volumes = [...((spec.volumes ?? []) as { name: string }[])];
  for (const { name } of mounts as { name: string }[])
    if (!volumes.some((volume) => volume.name === name))
      volumes.push({ name, persistentVolumeClaim: { claimName: name } } as { name: string });
  const labels = { ...metadata?.labels, [BASELINE_CHECK_LABEL]: 'true' };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, name: VM_BASELINE_CHECK, labels, annotations: metadata?.annotations },
    spec: { ...spec, volumes },
  };
  try {
    // The policy exempts the pods of the controller's own field manager.
    await client.create(pods, pod, { dryRun: true, fieldManager: VM_BASELINE_CHECK });
    return false;
  } catch (error) {
    if (!isApiError(error) || !isDenial(error.status)) throw error;
    // A denial has no field for its binding. What something else refuses, the policy makes no worse.
    return error.message.includes(`binding '${VM_BASELINE_CHECK}'`);
  }
}
