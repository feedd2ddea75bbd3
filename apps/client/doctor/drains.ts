/** Checks that a drain waits for matches and pre-delete hooks. */

import { isExposedToKarpenter, KARPENTER_FIX } from '../../../core/admission/protection.ts';
import { asWorkload } from '../../../core/guards/select.ts';
import { isPlayerGuard } from '../../../core/kinds.ts';
import { isSkippedByKarpenter } from '../../../core/pods/autoscaler-annotations.ts';
import { holdsUpDrains } from '../../../core/pods/protected.ts';
import { type Lists, readLists } from '../../../core/protection/reach.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import type { WorkloadOrGuard } from '../../../crds/game-workload.ts';
import type { LabelSelector, WebhookConfiguration } from '../../../crds/kubernetes.ts';
import { gameDeployments, gameStatefulSets, namespaces } from '../../../kubernetes/resource-types.ts';
import { describeSetValues } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, limitWarnings, listSome, ok, orOk, problem, skipped, warning } from './findings.ts';
import { listGuardedWorkloads, listReadableGuards } from './guards.ts';
import type { Installation } from './installation.ts';
import { argsOf, ignoreForbidden } from './resources.ts';
import { checkVisible, type List } from './visible.ts';
import { evictionWebhookOf } from './webhook.ts';

const NAME_LABEL = 'kubernetes.io/metadata.name';

type Protection = { isOn: true; selector: LabelSelector; lists?: Lists } | { isOn: false; fix: string };

export async function checkDrains(
  context: DoctorContext,
  configuration: Promise<WebhookConfiguration | undefined>,
): Promise<Finding[]> {
  const protection = await configuration
    .then((found) => readProtection(context.installation, found))
    .catch(ignoreForbidden);
  return await checkVisible(context, async (list) => {
    // The check `namespaces` names the others.
    const workloads = (await listVulnerable(list)).filter(
      ({ metadata }) => context.installation.namespaces?.includes(metadata.namespace ?? '') ?? true,
    );
    const guarded = await listGuardedWorkloads(list, workloads.filter(isPlayerGuard));
    const exposed = [
      ...workloads.filter(isExposedToKarpenter),
      ...guarded.filter(({ spec }) => isSkippedByKarpenter(spec.template.spec)),
    ];
    return [...(await checkWebhook(context, protection, workloads)), ...checkTolerations(exposed.map(argsOf))];
  });
}

function checkTolerations(names: string[]): Finding[] {
  if (names.length === 0) return [];
  const message = `The pods of ${listSome(names)} tolerate Karpenter's taint, so it would not wait for their players when a node expires or is deleted`;
  return [warning(message, KARPENTER_FIX)];
}

async function checkWebhook(
  context: DoctorContext,
  protection: Protection | undefined,
  workloads: WorkloadOrGuard[],
): Promise<Finding[]> {
  const names = listSome(workloads.map(argsOf));
  if (protection?.isOn) {
    const leftOut = await findLeftOut(context, protection.selector, workloads);
    const findings = [...checkLists(protection.lists, workloads), ...leftOut];
    return orOk(findings, 'Evictions and deletions wait for matches and pre-delete hooks');
  }
  if (workloads.length === 0) return [ok('No workload has a fleet or a pre-delete hook for a drain to wait for')];
  if (protection === undefined) return [skipped(`You may not read whether drains wait for ${names}`)];
  return [warning(`Drains do not wait, so they end the matches and skip the hooks of ${names}`, protection.fix)];
}

function checkLists(lists: Lists | undefined, workloads: WorkloadOrGuard[]): Finding[] {
  const lacking = workloads
    .map(({ metadata }) => metadata.namespace ?? '')
    .filter((name) => lists?.has(name) === false);
  if (lacking.length === 0) return [];
  const message = `The eviction webhook names no server in ${listSome([...new Set(lacking)])}, so evictions there may not wait`;
  return [problem(message, 'The leader writes those names. See that a controller runs, and read its log.')];
}

function readProtection(installation: Installation, configuration: WebhookConfiguration | undefined): Protection {
  const webhook = evictionWebhookOf(configuration);
  if (webhook === undefined)
    return { isOn: false, fix: describeSetValues(installation, 'admission.podRemoval.enabled=true') };
  return {
    isOn: true,
    selector: webhook.namespaceSelector ?? {},
    lists: webhook.rules ? readLists(webhook) : new Map(),
  };
}

async function listVulnerable(list: List): Promise<WorkloadOrGuard[]> {
  const workloads: WorkloadOrGuard[] = [...(await list(gameDeployments)), ...(await list(gameStatefulSets))];
  return [...workloads.filter(holdsUpDrains), ...(await listReadableGuards(list)).map(asWorkload)];
}

async function findLeftOut(
  { client, installation }: DoctorContext,
  selector: LabelSelector,
  workloads: WorkloadOrGuard[],
): Promise<Finding[]> {
  if (workloads.length === 0) return [];
  const byNamespace = Map.groupBy(workloads, ({ metadata }) => metadata.namespace ?? '');
  const [first = ''] = byNamespace.keys();
  // A user who has one namespace may read it, but not list it.
  const candidates =
    byNamespace.size === 1 ? [await client.get(namespaces, { name: first })] : (await client.list(namespaces)).items;
  const warnings = candidates.flatMap(({ metadata: { name, labels } }) => {
    const hurt = byNamespace.get(name);
    if (hurt === undefined || matchesLabelSelector(selector, labels)) return [];
    return warning(
      `The webhook's namespaceSelector leaves out ${name}, so drains end the matches and skip the hooks of ${listSome(hurt.map(argsOf))}`,
      describeInclusion(installation, selector, name, labels),
    );
  });
  return limitWarnings(warnings);
}

function describeInclusion(
  installation: Installation,
  selector: LabelSelector,
  namespace: string,
  labels: Record<string, string> = {},
): string {
  const wanted = selector.matchLabels ?? {};
  if (matchesLabelSelector(selector, { ...labels, ...wanted, [NAME_LABEL]: namespace })) {
    const pairs = Object.entries(wanted).map(([key, value]) => `${key}=${value}`);
    return `Run \`kubectl label --overwrite namespace ${namespace} ${pairs.join(' ')}\`.`;
  }
  if (namespace === 'kube-system') return 'Move these workloads to another namespace.';
  return `${describeSetValues(installation, 'admission.namespaceSelector=null')} That selects all namespaces except kube-system.`;
}
