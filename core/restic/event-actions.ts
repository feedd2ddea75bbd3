/**
 * The `action` of the events that Notifiers send. A reason does not identify them, because the reasons of a phase are an
 * open set, and step errors use them too.
 */

export const FAIL_ACTION = 'Fail';
export const COMPLETE_ACTION = 'Complete';
