/** Decides how long the leader waits for the rest of an apply, which writes its objects one by one. */
import type { ConfigStatus } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ConfigMap } from '../../crds/kubernetes.ts';
import { managedFieldsOf } from '../util/managed-fields.ts';
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';

const SHORT_APPLY_MS = 250;
const APPLY_MS = 1_000;
const LONG_APPLY_MS = 5_000;

/** Helm, Flux and Argo CD sort by kind, so most of an application lies between its ConfigMaps and its workloads. */
const SORTING_MANAGER = /^(?:helm|kustomize-controller|argocd)/;
/** It parses the schema of the core API before it writes a ConfigMap, which takes 0.3 s on a busy machine. */
const SLOW_MANAGER = 'kubectl-client-side-apply';

interface Edit {
  isOfWorkload: boolean;
  result: ConfigStatus;
  /** By name, with their `managedFields`. */
  configMaps: ReadonlyMap<string, ConfigMap>;
}

function getDefaultMs({ metadata }: GameWorkload, { isOfWorkload, result, configMaps }: Edit): number {
  // A problem starts no rollout, and would fail the tool that is about to fix it. A Release has further members.
  if (result.problem !== undefined || metadata.annotations?.[MEMBER_VERSION_ANNOTATION]) return LONG_APPLY_MS;
  const managers = [...configMaps.values()].flatMap(managedFieldsOf).map(({ manager }) => manager);
  if (isOfWorkload) return managers.includes(SLOW_MANAGER) ? APPLY_MS : SHORT_APPLY_MS;
  return managers.some((manager) => SORTING_MANAGER.test(manager)) ? LONG_APPLY_MS : APPLY_MS;
}

export const getSettleMs = (workload: GameWorkload, edit: Edit): number =>
  Math.max(
    getDefaultMs(workload, edit),
    ...(workload.spec.config ?? []).map(({ settleSeconds = 0 }) => settleSeconds * 1000),
  );
