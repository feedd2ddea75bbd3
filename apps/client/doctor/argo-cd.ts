/** Checks that the watcher of docs/guides/argo-cd.md runs for the Applications that have rollouts. */
import type { Application, ResourceId } from '../../../core/argocd/application.ts';
import { hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { itemsOf } from '../../../core/util/plain-json.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import {
  deployments,
  gameDeployments,
  gameStatefulSets,
  type ResourceType,
  releases,
} from '../../../kubernetes/resource-types.ts';
import { findOwner } from '../plan/owners.ts';
import { applications } from './applications.ts';
import { describeSetValues } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, limitWarnings, listSome, orOk, skipped, warning } from './findings.ts';
import { flagValue, type Installation } from './installation.ts';
import { argsOf, ignoreForbidden, listAll } from './resources.ts';
import { checkVisible } from './visible.ts';

const COMMAND = 'argocd-watcher';
const ALL = '*';

/** A cluster in which Argo CD manages no rollout has no finding. */
export async function checkArgoCd(context: DoctorContext): Promise<Finding[]> {
  const { client, installation } = context;
  const [all, plain] = await Promise.all([
    listAll(client, applications).catch(ignoreForbidden),
    listAll(client, deployments).catch(ignoreForbidden),
  ]);
  const withRollouts = all && plain && selectWithRollouts(all, plain);
  if (plain && withRollouts?.length) return judgeWatchers(installation, withRollouts, plain);
  const reason = withRollouts
    ? 'none of its Applications is in this cluster'
    : 'you may not list Applications and Deployments in all namespaces';
  return await checkVisible(context, async (list) => {
    const optedIn = (plain ?? (await list(deployments))).filter(hasCanaryAnnotation);
    const workloads: KubernetesObject[] = [...(await list(gameDeployments)), ...(await list(gameStatefulSets))];
    const managed = [...workloads, ...optedIn].filter((workload) => findOwner(workload)?.tool === 'Argo CD');
    if (managed.length === 0) return [];
    const message = `Argo CD manages ${listSome(managed.map(argsOf))}, but ${reason}`;
    return [skipped(`${message}. A revert can wait for a canary unless the watcher runs: see docs/guides/argo-cd.md`)];
  });
}

/** The workloads can be in another cluster, except that only a Deployment itself shows whether it has opted in. */
export function selectWithRollouts(all: Application[], plain: Deployment[]): Application[] {
  const optedIn = new Set(
    plain.filter(hasCanaryAnnotation).map(({ metadata }) => `${metadata.namespace}/${metadata.name}`),
  );
  const hasRollouts = ({ group, kind, namespace, name }: ResourceId): boolean => {
    const is = (type: ResourceType): boolean => type.group === group && type.kind === kind;
    return is(deployments)
      ? optedIn.has(`${namespace}/${name}`)
      : [gameDeployments, gameStatefulSets, releases].some(is);
  };
  return all.filter(({ status }) => status?.resources?.some(hasRollouts));
}

/** Undefined if the Deployment is no watcher. */
function watchedNamespaceOf({ metadata, spec }: Deployment): string | undefined {
  const args = spec.template.spec.containers
    .map(({ command, args }) => [...itemsOf(command), ...itemsOf(args)].map(String))
    .find((each) => each.includes(COMMAND));
  if (args?.includes('--all-namespaces') || args?.includes('-A')) return ALL;
  return args && (flagValue(args, '--namespace') ?? flagValue(args, '-n') ?? metadata.namespace);
}

function judgeWatchers(installation: Installation, withRollouts: Application[], plain: Deployment[]): Finding[] {
  const watchers = Map.groupBy(plain, watchedNamespaceOf);
  watchers.delete(undefined);
  const byNamespace = Map.groupBy(withRollouts, ({ metadata }) => metadata.namespace ?? '');
  // The chart's value names one namespace, so it must not be taken from one that needs it.
  let chartNamespace = [...byNamespace.keys()].find((namespace) => watchers.has(namespace));
  const warnings = [...byNamespace].flatMap(([namespace, group]) => {
    const own = [namespace, ALL].flatMap((watched) => watchers.get(watched) ?? []);
    if (own.some(({ status }) => status?.readyReplicas)) return [];
    const names = listSome(group.map(({ metadata }) => metadata.name));
    const message = `No watcher runs for the Applications in ${namespace}, so a revert can wait for the canary that it should stop: ${names}`;
    if (own[0]) return warning(message, `See why it has no ready pod: \`kubectl describe ${argsOf(own[0])}\`.`);
    chartNamespace ??= namespace;
    const fix =
      chartNamespace === namespace
        ? describeSetValues(installation, `argoCd.namespace=${namespace}`)
        : `The chart's watcher covers one namespace. Move these Applications to ${chartNamespace}, or deploy \`holdfast ${COMMAND} --namespace=${namespace}\` too.`;
    return warning(message, fix);
  });
  return orOk(limitWarnings(warnings), `The watcher runs for the Applications in ${listSome([...byNamespace.keys()])}`);
}
