/** Groups pods by state in a single pass, so that each planning stage scans only the pods relevant to it. */
import type { PodView } from './pod-view.ts';

type ViewWith<Key extends keyof PodView> = PodView & Required<Pick<PodView, Key>>;

/** Each group keeps the input order. All groups except `terminal` hold only active pods. */
export interface Groups {
  active: PodView[];
  unavailable: PodView[];
  /** Pods with an in-place update in progress. */
  underWay: PodView[];
  /** Pods chosen for deletion or update, which must pass a lifecycle hook first. */
  marked: ViewWith<'mark'>[];
  owing: ViewWith<'owes'>[];
  unanswered: ViewWith<'unresolved'>[];
  /** Failed and Succeeded pods that are not terminating. */
  terminal: PodView[];
}

export function groupsOf(views: readonly PodView[]): Groups {
  const groups: Groups = {
    active: [],
    unavailable: [],
    underWay: [],
    marked: [],
    owing: [],
    unanswered: [],
    terminal: [],
  };
  for (const view of views) {
    if (view.isActive) addActivePod(groups, view);
    else if (view.isTerminal && !view.isTerminating) groups.terminal.push(view);
  }
  return groups;
}

function addActivePod(groups: Groups, view: PodView): void {
  groups.active.push(view);
  if (!view.isAvailable) groups.unavailable.push(view);
  if (view.stage.stage !== 'none') groups.underWay.push(view);
  if (has(view, 'mark')) groups.marked.push(view);
  if (has(view, 'owes')) groups.owing.push(view);
  if (has(view, 'unresolved')) groups.unanswered.push(view);
}

const has = <Key extends keyof PodView>(view: PodView, key: Key): view is ViewWith<Key> => view[key] !== undefined;
