/**
 * Decides whether an installation gets the chart's safe defaults, where the chart cannot look at the cluster. The rule
 * is that of deploy/chart/templates/_defaults.tpl.
 */
import { DEFAULTS_CONFIG_MAP, KNOWS_DEFAULTS_LABEL, podSelectorOf } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { findObject } from '../kubernetes/find-object.ts';
import { mergePatch } from '../kubernetes/patches.ts';
import { configMaps, controllerRevisions, type ObjectRef, replicaSets } from '../kubernetes/resource-types.ts';

const refIn = (namespace: string): ObjectRef => ({ namespace, name: DEFAULTS_CONFIG_MAP });

export const hasSafeDefaults = async (client: KubernetesClient, namespace: string): Promise<boolean> =>
  (await client.get(configMaps, refIn(namespace))).data?.safeDefaults === 'true';

/** Stores the choice in the ConfigMap that the chart's pods read, and returns it. */
export async function storeSafeDefaults(
  client: KubernetesClient,
  namespace: string,
  chosen: boolean | undefined,
): Promise<boolean> {
  const ref = refIn(namespace);
  const stored = await findObject(client, configMaps, ref);
  const isSafe = chosen ?? (await decide(client, namespace, stored?.data?.safeDefaults));
  const data = { safeDefaults: String(isSafe), trialTemporalIp: isSafe ? '127.0.0.1' : '0.0.0.0' };
  const metadata = { ...ref, labels: { 'app.kubernetes.io/part-of': 'holdfast' } };
  if (stored) await client.patch(configMaps, ref, mergePatch(stored.metadata, { data }));
  else await client.create(configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
  return isSafe;
}

/** Reads revisions, because `kubectl apply` updates the controller's Deployment before this runs. */
async function decide(client: KubernetesClient, namespace: string, stored: string | undefined): Promise<boolean> {
  if (stored === 'true') return true;
  const query = { namespace, labelSelector: podSelectorOf('controller') };
  const lists = await Promise.all([client.list(replicaSets, query), client.list(controllerRevisions, query)]);
  const revisions = lists.flatMap(({ items }): KubernetesObject[] => items);
  // Without any revision, a stored choice is that of an installation which has been removed.
  if (stored === 'false') return revisions.length === 0;
  return revisions.every(({ metadata }) => metadata.labels?.[KNOWS_DEFAULTS_LABEL] !== undefined);
}
