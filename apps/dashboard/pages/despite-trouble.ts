import { describeUnapproved } from '../../../core/rollout/approval.ts';
import { approvesSuccessor, type Commanded, findKnownFailure } from '../../client/commands/known-failure.ts';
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

/** The page follows the object, so the button may have come to stand for a newer version. Takes bound actions. */
export const warnAboutSuccessor = (actions: Action[], object: Commanded): Action[] =>
  actions.map((action) => {
    if (action.revision === undefined || !approvesSuccessor(object, action.verb)) return action;
    const warning = describeUnapproved(object.kind === 'Release' ? 'Version' : 'Revision', action.revision);
    return {
      ...action,
      consequence: `${warning}. ${action.consequence ?? 'Go on only if you have checked this one.'}`,
    };
  });
