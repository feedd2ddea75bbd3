/** Groups pods by state in a single pass, so that each planning stage scans only the pods relevant to it. */
import type { PodView } from './pod-view.ts';

type ViewWith<Key extends keyof PodView> = PodView & Required<Pick<PodView, Key>>;

/** Each group keeps the input order. All groups except `terminal` hold only active pods. */
export interface PodGroups {
  active: PodView[];
  unavailable: PodView[];
  /** Pods with an in-place update in progress. */
  updating: PodView[];
  resizing: ViewWith<'resize'>[];
  /** Pods chosen for deletion or update, which must pass a lifecycle hook first. */
  marked: ViewWith<'mark'>[];
  awaitingPostUpdateHook: ViewWith<'postUpdateMark'>[];
  withUnresolvedWrite: ViewWith<'unresolved'>[];
  /** Failed and Succeeded pods that are not terminating. */
  terminal: PodView[];
}

export function groupPodsByState(views: readonly PodView[]): PodGroups {
  const groups: PodGroups = {
    active: [],
    unavailable: [],
    updating: [],
    resizing: [],
    marked: [],
    awaitingPostUpdateHook: [],
    withUnresolvedWrite: [],
    terminal: [],
  };
  for (const view of views) {
    if (view.isActive) addActivePod(groups, view);
    else if (view.isTerminal && !view.isTerminating) groups.terminal.push(view);
  }
  return groups;
}

function addActivePod(groups: PodGroups, view: PodView): void {
  groups.active.push(view);
  if (!view.isAvailable) groups.unavailable.push(view);
  if (view.stage.stage !== 'none') groups.updating.push(view);
  if (has(view, 'resize')) groups.resizing.push(view);
  if (has(view, 'mark')) groups.marked.push(view);
  if (has(view, 'postUpdateMark')) groups.awaitingPostUpdateHook.push(view);
  if (has(view, 'unresolved')) groups.withUnresolvedWrite.push(view);
}

const has = <Key extends keyof PodView>(view: PodView, key: Key): view is ViewWith<Key> => view[key] !== undefined;
