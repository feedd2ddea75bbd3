/** Says which of Holdfast's network paths is closed, with the likely cause and the remedy. See docs/clusters.md. */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findWebhookPort, isAdmissionServer } from '../admission/drains.ts';
import { findQueryProxy } from '../players/query-proxy.ts';
import { findProxyBefore } from '../pods/mesh.ts';
import { isActive, isReady } from '../pods/predicates.ts';
import type { QueryFailure, UnreachedServer } from './unreached-server.ts';

export interface ClosedPath {
  reason:
    | 'WebhookUnreachable'
    | 'SidecarCannotReachApiServer'
    | 'SidecarNotAuthorized'
    | 'GameUnreachable'
    | 'AdmissionCannotReachGame';
  message: string;
}

/** Selects the pods that may be admission servers. */
export const ADMISSION_PODS = 'app.kubernetes.io/name=holdfast,app.kubernetes.io/component in (admission,controller)';
const DEFAULT_WEBHOOK_PORT = 10_250;

interface WebhookFailure {
  /** Those of `ADMISSION_PODS`. Absent if they cannot be read. */
  pods?: readonly Pod[];
  /** The call got no answer at all. Otherwise it was refused or reset, or its TLS failed. */
  hasTimedOut: boolean;
}

/** Whole sentences. The pods come first, because they can rule out a firewall. */
export function explainWebhookFailure({ pods, hasTimedOut }: WebhookFailure): string {
  const ready = pods?.filter((pod) => isAdmissionServer(pod) && isActive(pod) && isReady(pod));
  if (ready?.length === 0) return 'No pod of service/holdfast-admission is ready: see their events.';
  const portOf = (pod: Pod | undefined): number => (pod && findWebhookPort(pod)) ?? DEFAULT_WEBHOOK_PORT;
  const [first] = ready ?? [];
  const port = portOf(first);
  const proxy = ready?.map((pod) => findProxyBefore(pod, portOf(pod))).find(Boolean);
  if (proxy !== undefined && !hasTimedOut)
    return `The container ${proxy.container} probably refuses the call. Add ${port} to the annotation ${proxy.annotation} of the admission pods.`;
  const cause = hasTimedOut
    ? 'A firewall or a NetworkPolicy probably drops the call.'
    : 'The call fails at once, because of a bad certificate (see `holdfast doctor`), a NetworkPolicy or a missing route.';
  if (first?.spec.hostNetwork === true) return `${cause} Let the control plane reach port ${port} of the nodes.`;
  return (
    `${cause} Let the control plane reach port ${port} of the admission pods, or set the chart value admission.port ` +
    'to a port that it reaches. If it reaches no pod, set admission.hostNetwork.'
  );
}

export const describeWebhookPath = (explanation: string): ClosedPath => ({
  reason: 'WebhookUnreachable',
  message: `The API server cannot reach the admission server, so it refuses every eviction in this namespace, and the deletion of its servers. ${explanation}`,
});

export const describeSidecarPath = ({ metadata }: Pod): ClosedPath => ({
  reason: 'SidecarCannotReachApiServer',
  message:
    `The Agones SDK's sidecar in pod ${metadata.name} cannot reach the API server, so its game's calls have no effect. ` +
    `Allow that egress in the namespace's NetworkPolicies. \`kubectl logs ${metadata.name} -c agones-sdk\` has the address and the error.`,
});

/** Follows a colon. A mesh's proxy resets a connection, and a NetworkPolicy mostly drops its packets. */
export function explainQueryFailure(pod: Pod, workload: WorkloadOrGuard, failure: QueryFailure | undefined): string {
  const proxy = failure?.isTimeout ? undefined : findQueryProxy(pod, workload);
  const advice =
    proxy === undefined
      ? "check spec.players, and that no NetworkPolicy keeps out Holdfast's namespace"
      : `and spec.players is right, the container ${proxy.container} refuses the query, as it does with strict mTLS. ` +
        `Add ${proxy.port} to the annotation ${proxy.annotation} of the pod template`;
  const onNode =
    pod.spec.hostNetwork === true && failure?.isTimeout
      ? " With hostNetwork, a UDP reply may also leave from another address of the node: let the game listen only on the pod's status.podIP."
      : '';
  return `${failure?.problem}. If its game runs, ${advice}.${onNode}`;
}

export const describeGamePath = ({ pod, failure }: UnreachedServer, workload: WorkloadOrGuard): ClosedPath => ({
  reason: 'GameUnreachable',
  message: `Holdfast cannot see the players of pod ${pod.metadata.name}, which is ready: ${explainQueryFailure(pod, workload, failure)}`,
});

export const describeAdmissionPath = (ownNamespace: string): ClosedPath => ({
  reason: 'AdmissionCannotReachGame',
  message:
    'The game answers the controller but not the admission server, so drains keep waiting for empty servers. ' +
    `Let the NetworkPolicies admit all pods of the namespace ${ownNamespace}, or the nodes if admission.hostNetwork is set.`,
});

/** The first path gives the reason, and the message has them all. */
export function joinPaths(paths: readonly ClosedPath[]): ClosedPath | undefined {
  const [first] = paths;
  return first && { reason: first.reason, message: paths.map(({ message }) => message).join(' ') };
}
