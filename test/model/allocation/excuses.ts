/** Every exception to the promises of this model. */
import { Excuses } from '../excuses.ts';

export const excuses = new Excuses({
  endedByRestart: "A server's exit, restart or deletion ends its claims.",
  firstPodHasEnded: 'A retry then gets another server.',
  unansweredRelease: 'A request or release that got no answer can still take effect.',
  requestWithoutData: "A request with a known ID and no `metadata` gets that ID's claim",
});
