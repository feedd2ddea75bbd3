/** The exceptions to the promise of one true record for each stop. */
import { Excuses } from '../../excuses.ts';

export const recordExcuses = new Excuses({
  goneUnseen: 'A stop has no record if its pod goes without a review while the controller is down or restarting.',
  forcedUnseen: 'The same holds for a forced stop whose record the API server did not take.',
  relayEndsMatch: 'A match counts as over once its containers with host ports have exited',
  unusedPermit: 'its record can be that of a stop that Holdfast had just allowed',
});
