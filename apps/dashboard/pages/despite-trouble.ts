import { type Commanded, findKnownFailure } from '../../client/commands/known-failure.ts';
import type { Action } from '../protocol/pages.ts';

const WARNING = 'If this version is the cause, more pods will get it.';

/** Going on past a failure must not be the obvious button, and asks first. */
export const warnDespiteTrouble = (actions: Action[], object: Commanded): Action[] =>
  actions.map((action) => {
    const failure = findKnownFailure(object, action.verb);
    if (failure === undefined) return action;
    const { emphasis, consequence = WARNING } = action;
    return { ...action, emphasis: emphasis === 'primary' ? undefined : emphasis, failure, consequence };
  });
