/** Temporal entry points of the Release activities. */
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import { abandonMembers } from './abandon.ts';
import type { ReleasePorts } from './ports.ts';
import { storeCommand, syncRelease } from './sync.ts';
import type { ReleaseActivities } from './types.ts';

function heartbeating<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const attempt = currentAttempt();
  return withHeartbeat(attempt, () => work(attempt.signal));
}

export const createReleaseActivities = (ports: ReleasePorts): ReleaseActivities => ({
  syncRelease: (key, cursor) => heartbeating((signal) => syncRelease(ports, key, signal, cursor)),
  applyReleaseCommand: (key, command) => heartbeating((signal) => storeCommand(ports, key, command, signal)),
  abandonMembers: (key, clusters) => heartbeating((signal) => abandonMembers(ports, key, clusters, signal)),
});
