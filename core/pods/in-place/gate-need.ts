/**
 * Decides whether a restart in place closes the readiness gate. That costs two writes and two syncs of the kubelet, and
 * protects only those who read the pod's condition Ready. See docs/adr/0011-in-place-completion.md.
 */

import { IN_USE_BUDGET } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { DisruptionBudget, Service } from '../../../crds/gateway.ts';
import type { LabelSelector, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { getLifecycleHook } from '../../hooks/lifecycle.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { OWN_GATES, REVISION_LABEL } from '../../well-known-keys.ts';
import { isOwnService } from '../own-service.ts';

/** An object of the pod's namespace that acts on the readiness of the pods that it selects. */
export interface ReadyReader {
  selector: LabelSelector;
  /** Names the object. */
  reason: string;
  /**
   * For a Service whose proxies send a pod requests until they learn that it is unready: its name. It is empty without a
   * selector, because such a Service's EndpointSlices need not follow the pod's readiness.
   */
  proxied?: string;
}

/** Holdfast changes these labels during an update, so a selector may match any value of them. */
const isSteady = (key: string): boolean => key !== REVISION_LABEL && !key.startsWith('holdfast.dev/');

const withSteadyKeys = ({ matchLabels = {}, matchExpressions = [] }: LabelSelector): LabelSelector => ({
  matchLabels: Object.fromEntries(Object.entries(matchLabels).filter(([key]) => isSteady(key))),
  matchExpressions: matchExpressions.filter(({ key }) => isSteady(key)),
});

const isApiServer = ({ metadata }: Service): boolean =>
  metadata.namespace === 'default' && metadata.name === 'kubernetes';

/** A Service without a selector gets its endpoints from another controller, which may pick any pod. */
function toServiceReader(service: Service): ReadyReader[] {
  const { metadata, spec } = service;
  // A server's own Service ignores readiness.
  if (spec?.type === 'ExternalName' || isApiServer(service) || isOwnService(service)) return [];
  const hasSelector = Object.keys(spec?.selector ?? {}).length > 0;
  const effect = hasSelector ? 'selects the pod' : 'has no selector, and may route to any pod';
  const isProxied = spec?.clusterIP !== 'None' && !spec?.publishNotReadyAddresses;
  const selector = withSteadyKeys({ matchLabels: spec?.selector ?? {} });
  return [
    {
      reason: `Service ${metadata.name} ${effect}`,
      selector,
      ...(isProxied && { proxied: hasSelector ? metadata.name : '' }),
    },
  ];
}

/** Holdfast's own budget allows no disruption, whether or not its pods are ready. */
const toBudgetReader = ({ metadata, spec }: DisruptionBudget): ReadyReader[] =>
  spec?.selector && metadata.name !== IN_USE_BUDGET
    ? [{ reason: `PodDisruptionBudget ${metadata.name} selects the pod`, selector: withSteadyKeys(spec.selector) }]
    : [];

export const listReadyReaders = (services: readonly Service[], budgets: readonly DisruptionBudget[]): ReadyReader[] => [
  ...services.flatMap(toServiceReader),
  ...budgets.flatMap(toBudgetReader),
];

/** Undefined if the readers are unknown. */
export const listProxiedServices = (
  labels: Record<string, string> | undefined,
  readers: readonly ReadyReader[] | undefined,
): string[] | undefined =>
  readers?.flatMap(({ selector, proxied }) =>
    proxied !== undefined && matchesLabelSelector(selector, labels) ? proxied : [],
  );

export interface Restart {
  workload: GameWorkload;
  pod: Pod;
  /** Those of the pod's revision and of its next one. */
  from?: PodTemplateSpec;
  to?: PodTemplateSpec;
  /** Returns undefined if they are unknown. */
  listReaders?: () => readonly ReadyReader[] | undefined;
}

function getLabelsAfter({ pod, from, to }: Restart): Record<string, string> {
  const kept = Object.entries(pod.metadata.labels ?? {}).filter(([key]) => from?.metadata?.labels?.[key] === undefined);
  return { ...Object.fromEntries(kept), ...to?.metadata?.labels };
}

/** Whether the update's labels take the pod into a proxied Service, or out of one. */
export function changesProxiedServices(restart: Restart): boolean {
  const list = (labels?: Record<string, string>): string =>
    String(listProxiedServices(labels, restart.listReaders?.()));
  return list(restart.pod.metadata.labels) !== list(getLabelsAfter(restart));
}

export const UNKNOWN_READERS = 'the Services and PodDisruptionBudgets are unknown';

/** Completes "The gate closes because". Undefined if it can stay open. */
export function findWhyGateCloses(restart: Restart): string | undefined {
  const { workload, pod, listReaders } = restart;
  const { updateStrategy, players } = workload.spec;
  if ((updateStrategy?.inPlaceUpdateStrategy?.gracePeriodSeconds ?? 0) > 0) return 'there is a grace period';
  if (getLifecycleHook(workload, 'postinplace') !== undefined) return 'there is a post-update hook';
  if (players?.leaveServices) return 'spec.players.leaveServices is set';
  // A load balancer that routes to pods without a Service adds a gate of its own.
  const other = pod.spec.readinessGates?.find(({ conditionType }) => !OWN_GATES.includes(conditionType));
  if (other !== undefined) return `the pod has the readiness gate ${other.conditionType}`;
  const readers = listReaders?.();
  if (readers === undefined) return UNKNOWN_READERS;
  if (readers.length === 0) return undefined;
  const labelSets = [pod.metadata.labels, getLabelsAfter(restart)];
  return readers.find(({ selector }) => labelSets.some((labels) => matchesLabelSelector(selector, labels)))?.reason;
}
