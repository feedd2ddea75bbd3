/** Maps marks to the lifecycle hooks in a workload's spec, and computes the hooks' built-in arguments. */
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { HookStep } from '../../../../crds/hook-step.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { type GivenArgument, podArguments } from '../../../hooks/arguments.ts';
import type { LifecycleHookType } from '../../../hooks/names.ts';
import { PLAYERS_HOOK, PLAYERS_TEMPLATE } from '../../../players/wait.ts';
import { runningContainers } from '../../../pods/containers.ts';
import { LOADER_CONTAINER } from '../../../pods/hot-patch/loader-status.ts';
import { diffRevisions, listPatchedContainers } from '../../../pods/in-place/diff.ts';
import { imagePatchOf } from '../../../pods/in-place/state.ts';
import type { Mark } from '../../../pods/marks.ts';
import type { Revision } from '../../../pods/new-pod.ts';
import { revisionOf } from '../../../pods/predicates.ts';

const STRATEGIES = {
  predelete: 'preDeleteUpdateStrategy',
  preinplace: 'preInplaceUpdateStrategy',
  postinplace: 'postInplaceUpdateStrategy',
} as const satisfies Record<LifecycleHookType, keyof GameWorkload['spec']>;

export const getHookTypeForField = (field: string): LifecycleHookType | undefined =>
  (Object.keys(STRATEGIES) as LifecycleHookType[]).find((hookType) => STRATEGIES[hookType] === field);

export const getLifecycleHook = (
  { spec }: Pick<GameWorkload, 'spec'>,
  hookType: LifecycleHookType,
): HookStep | undefined =>
  spec[STRATEGIES[hookType]]?.hook ?? (hookType === 'predelete' && spec.players ? PLAYERS_HOOK : undefined);

export const findHookTemplate = (
  hook: HookStep | undefined,
  templates: Record<string, HookTemplate>,
): HookTemplate | undefined => (hook === PLAYERS_HOOK ? PLAYERS_TEMPLATE : hook && templates[hook.templateName]);

/** Returns the hook's field path, for use in messages. */
export const getHookPath = (hookType: LifecycleHookType): string => `spec.${STRATEGIES[hookType]}.hook`;

export const getHookTypeForMark = ({ kind, gate }: Pick<Mark, 'kind' | 'gate'>): LifecycleHookType =>
  kind === 'updated' ? 'postinplace' : (gate ?? 'predelete');

/** The pre-delete hook also guards in-place updates if there is no pre-update hook. */
export const getPreUpdateHookType = (workload: Pick<GameWorkload, 'spec'>): LifecycleHookType =>
  getLifecycleHook(workload, 'preinplace') === undefined ? 'predelete' : 'preinplace';

/** Leaves out the loader, which is not in the user's template. */
const getContainerNames = ({ spec }: Pod): string[] =>
  runningContainers(spec).flatMap(({ name }) => (name === LOADER_CONTAINER ? [] : [name]));

/** Returns the containers that the update will restart or give a new image, in template order. */
export function getContainersToModify(pod: Pod, target: string | undefined, revisions: readonly Revision[]): string[] {
  const templateOf = (name: string | undefined) => revisions.find((revision) => revision.name === name)?.template;
  const [from, to] = [templateOf(revisionOf(pod)), templateOf(target)];
  const diff = from === undefined || to === undefined ? undefined : diffRevisions(from, to);
  const patched = diff === undefined ? [] : listPatchedContainers(diff);
  return getContainerNames(pod).filter((name) => patched.includes(name));
}

/**
 * Returns the containers that the post-update hook is about. A mark that lists none of the pod's containers, because
 * the canceled revision is gone, stands for all of them. The hook could not run without its arguments.
 */
export function getModifiedContainers(pod: Pod, { containers }: Pick<Mark, 'containers'> = {}): string[] {
  if (Array.isArray(containers)) {
    const listed = getContainerNames(pod).filter((name) => containers.includes(name));
    return listed.length > 0 ? listed : getContainerNames(pod);
  }
  const { lastContainerStatuses: changed = {}, reloads = [] } = imagePatchOf(pod) ?? {};
  return getContainerNames(pod).filter((name) => name in changed || reloads.includes(name));
}

/** Returns the built-in arguments for the mark's HookRun. */
export function getBuiltInHookArguments(
  pod: Pod,
  mark: Pick<Mark, 'kind' | 'gate' | 'revision' | 'containers'>,
  revisions: readonly Revision[],
): GivenArgument[] {
  switch (getHookTypeForMark(mark)) {
    case 'predelete':
      return podArguments(pod);
    case 'preinplace':
      return podArguments(pod, getContainersToModify(pod, mark.revision, revisions));
    case 'postinplace':
      return podArguments(pod, getModifiedContainers(pod, mark));
  }
}
