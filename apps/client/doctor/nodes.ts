/** Compares the kubelets' versions with the features that the workloads use, and says how long their proxies are waited for. */
import { updatesInPlace } from '../../../core/kinds.ts';
import { initContainersOf, isSidecar } from '../../../core/pods/containers.ts';
import { hotPatchConfigOf } from '../../../core/pods/hot-patch/config.ts';
import { getMissingKubeletFeatures, type KubeletFeature } from '../../../core/pods/kubelet-features.ts';
import { decideProxyLag } from '../../../core/services/proxy-lag.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Node } from '../../../crds/kubernetes.ts';
import { gameDeployments, gameStatefulSets, nodes } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, ok, orOk, warning } from './findings.ts';
import { flagValue, type Installation } from './installation.ts';
import { argsOf, listAll } from './resources.ts';

const usesHotPatch = ({ spec }: GameWorkload): boolean => hotPatchConfigOf(spec.template) !== undefined;

const IS_USED_BY: Record<KubeletFeature['name'], (workload: GameWorkload) => boolean> = {
  SidecarRestart: (workload) => usesHotPatch(workload) || initContainersOf(workload.spec.template.spec).some(isSidecar),
  Resize: ({ spec }) => spec.template.spec.containers.some(({ resources }) => Object.keys(resources ?? {}).length > 0),
};

export async function checkNodes({ client, installation }: DoctorContext): Promise<Finding[]> {
  const { items } = await client.list(nodes);
  // Workloads are listed only if they matter, so that a user who may not list them still gets a result.
  const hasOldNodes = items.some((node) => missingOn(node).length > 0);
  const workloads = hasOldNodes
    ? [...(await listAll(client, gameDeployments)), ...(await listAll(client, gameStatefulSets))]
    : [];
  return [...judgeNodes(items, workloads), describeProxyLag(items, installation)];
}

const LAG_REASONS = {
  setting: 'as the chart value kubeProxySyncSeconds says',
  gke: "because GKE's kube-proxy syncs every 10 s. With Dataplane V2, set the chart value kubeProxySyncSeconds to 1",
  default:
    'because kube-proxy syncs every second by default. If yours is slower, set the chart value kubeProxySyncSeconds',
};

export function describeProxyLag(allNodes: Node[], { controller }: Pick<Installation, 'controller'>): Finding {
  const setting = flagValue(controller?.spec?.template.spec.containers[0]?.args ?? [], '--kube-proxy-sync-seconds');
  const { ms, source } = decideProxyLag(allNodes, Number(setting ?? 0));
  const subject = controller === undefined ? 'By default, a server' : 'A server';
  return ok(`${subject} stops ${ms / 1000} s after it has left its Services, ${LAG_REASONS[source]}`);
}

const missingOn = ({ status }: Node): KubeletFeature[] => getMissingKubeletFeatures(status?.nodeInfo?.kubeletVersion);

/** Only warns, because each feature matters only for some changes. */
export function judgeNodes(allNodes: Node[], workloads: GameWorkload[]): Finding[] {
  const findings = [...new Set(allNodes.flatMap(missingOn))].flatMap((feature) => {
    const users = workloads.filter(updatesInPlace).filter(IS_USED_BY[feature.name]);
    if (users.length === 0) return [];
    const oldNodes = allNodes.filter((node) => missingOn(node).includes(feature)).map(({ metadata }) => metadata.name);
    const names = users.map(argsOf);
    return warning(
      `On nodes older than ${feature.since} (${listSome(oldNodes)}), ${feature.consequence}. This concerns ${listSome(names)}`,
      `Upgrade the nodes to Kubernetes ${feature.since}, or keep these workloads off them.`,
    );
  });
  return orOk(findings, `The kubelets of all nodes (${allNodes.length}) support the features in use`);
}
