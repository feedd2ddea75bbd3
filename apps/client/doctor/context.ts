import type { ForecastDrains } from '../../../core/compute-node/migration/drain-forecast.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { Installation } from './installation.ts';

/** What the checks share. */
export interface DoctorContext {
  client: KubernetesClient;
  installation: Installation;
  /** The namespace of the kubeconfig's context, for users who may not list all namespaces. */
  userNamespace: string;
  /** The objects that this version installs for the installation's features. */
  expected: KubernetesObject[];
  /** The version of the CLI. */
  version: string;
  nowMs: number;
  forecastDrains: ForecastDrains;
}

export const expectedOfKind = <T extends KubernetesObject>({ expected }: DoctorContext, kind: string): T[] =>
  expected.filter((object) => object.kind === kind) as T[];

/** Whether `actual` has every field and list item of `wanted`. It may have more fields, such as the server's defaults. */
export function contains(actual: unknown, wanted: unknown): boolean {
  if (typeof wanted !== 'object' || wanted === null) return wanted === undefined || actual === wanted;
  if (Array.isArray(wanted) && wanted.length !== ((actual ?? []) as unknown[]).length) return false;
  return Object.entries(wanted).every(([key, value]) => contains((actual as Record<string, unknown>)?.[key], value));
}
