/** What rollouts and guards share when they wait for one server's save before they stop the next. */
import type { Pod } from '../../crds/kubernetes.ts';
import { isStillStopping } from './game-end.ts';
import { hasWorld } from './worlds.ts';

/** Whether a deletion with this grace period has a save to lose. The default is the period of the pod's own deletion. */
export const hasSaveToLose = (pod: Pod, graceSeconds?: number): boolean =>
  hasWorld(pod) && isStillStopping(pod, graceSeconds);

export const describeSaveWait = (pod: string): string => `Pod ${pod} may still be saving, so the next server waits.`;

export const describeUnseenStop = (pod: string): string => `Pod ${pod} was not seen to stop and may not have saved`;
