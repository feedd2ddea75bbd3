/** Every exception to the promises of this model. */
import { Excuses } from '../excuses.ts';

const ENDS = {
  page: 'reference/fleets.md',
  sentence: 'An exit, a restart or a deletion ends all claims that the pod had by then.',
};
const page = 'reference/allocator.md';

export const excuses = new Excuses({
  endedByRestart: ENDS,
  firstPodHasEnded: ENDS,
  unansweredRelease: { page, sentence: 'A release that had no answer may still take effect.' },
  requestWithoutData: { page, sentence: 'A request without `metadata` accepts the claim whatever its data is.' },
});
