/** The parts that the pages of all kinds share. */

import { TARGET_UID_LABEL } from '../../../core/commands/lifetime.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Command } from '../../../crds/command.ts';
import type { Condition, KubernetesObject } from '../../../crds/kubernetes.ts';
import { commands, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { canI, type ResourceAttributes } from '../../../kubernetes/self-review.ts';
import { typeOf } from '../../client/kinds.ts';
import type {
  Action,
  Activity,
  ConditionRow,
  Edit,
  Fact,
  ObjectPage,
  ProblemPage,
  Section,
  TargetKey,
} from '../protocol/pages.ts';
import type { PageContext } from './context.ts';
import type { Listing, Sources } from './sources.ts';

/** Undefined while it loads. */
export function readTarget<T extends KubernetesObject>(
  sources: Sources,
  type: ResourceType<T>,
  { namespace, name }: TargetKey,
): { object: T } | ProblemPage | undefined {
  const listing = sources.list(type, { namespace, fieldSelector: `metadata.name=${name}` });
  if (listing.state === 'loading') return undefined;
  if (listing.state === 'refused') return { type: 'problem', reason: listing.reason, message: listing.message };
  const [object] = listing.data;
  if (object !== undefined) return { object };
  return { type: 'problem', reason: 'notFound', message: `There is no ${type.kind} ${name} in namespace ${namespace}` };
}

export function mapSection<T, U>(section: Section<T>, map: (data: T) => U): Section<U> {
  if (section.state === 'ready') return { state: 'ready', data: map(section.data) };
  return section.state === 'loading' ? section : { state: 'refused', message: section.message };
}

export const itemsOf = <T>(section: Section<T[]>): T[] => (section.state === 'ready' ? section.data : []);

/** Undefined until the API server has answered. */
export const isAllowed = (sources: Sources, attributes: ResourceAttributes): boolean | undefined =>
  sources.ask(JSON.stringify(attributes), (client) => canI(client, attributes));

/** Keeps the actions that the Command policy would accept from this user, and the edits if the user may patch. */
export function offerActions(
  sources: Sources,
  { kind, namespace, name }: TargetKey,
  actions: Action[],
  edits: Edit[] = [],
): Pick<ObjectPage, 'actions' | 'edits' | 'mayEdit' | 'isReadOnly'> {
  const { group, plural: resource } = typeOf(kind);
  const mayCreate = isAllowed(sources, { verb: 'create', group: commands.group, resource: commands.plural, namespace });
  const answers = actions.map(({ verb }) => {
    const hasVerb = isAllowed(sources, { verb, group, resource, namespace, name });
    return mayCreate && hasVerb;
  });
  const mayEdit = isAllowed(sources, { verb: 'patch', group, resource, namespace, name });
  // Buttons appear together, so that none moves under the pointer.
  if (answers.includes(undefined) || mayEdit === undefined) return {};
  const allowed = actions.filter((_, index) => answers[index]);
  const allowedEdits = mayEdit ? edits : [];
  const isReadOnly = actions.length + edits.length > 0 && allowed.length + allowedEdits.length === 0;
  return { actions: allowed, edits: allowedEdits, mayEdit, isReadOnly };
}

export const listCommands = (sources: Sources, { metadata: { namespace, uid } }: KubernetesObject): Listing<Command> =>
  sources.list(commands, { namespace, labelSelector: `${TARGET_UID_LABEL}=${uid}` });

/** For an applied Command, whose user Kubernetes has verified. */
export function toActivity({ metadata, spec }: Command): Activity {
  const { verb, step, pod, user, reason } = spec;
  const scope = pod !== undefined ? ` for pod ${pod}` : step !== undefined ? ` at step ${step}` : '';
  return {
    time: metadata.creationTimestamp,
    what: `${verb}${scope}`,
    by: printable(user),
    isVerified: true,
    detail: printable(reason) || undefined,
  };
}

export const toConditionRows = (conditions: readonly Condition[] = []): ConditionRow[] =>
  conditions.map(({ type, status, reason, message, lastTransitionTime }) => ({
    ...{ type, status, reason: printable(reason), message: printable(message) },
    since: lastTransitionTime ?? undefined,
  }));

export const toFacts = (fields: Record<string, string | undefined>): Fact[] =>
  Object.entries(fields).flatMap(([label, value]) => (value ? { label, value: printable(value) } : []));

/** Links to the latest run, unless `runId` names one. */
export function linkWorkflow({ temporalUi }: PageContext, id: string, runId?: string): ObjectPage['workflow'] {
  if (temporalUi === undefined) return { id };
  const path = ['namespaces', temporalUi.namespace, 'workflows', id, ...(runId ? [runId, 'history'] : [])];
  return { id, url: [temporalUi.url.replace(/\/+$/, ''), ...path.map(encodeURIComponent)].join('/') };
}
