/** Temporal entry points of the prewarm activities. */
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import type { PrewarmPorts } from './ports.ts';
import { pullImages } from './pull-images.ts';
import type { PrewarmActivities } from './types.ts';
import { getWorkloadJob } from './workload-job.ts';

export function createPrewarmActivities(ports: PrewarmPorts): PrewarmActivities {
  return {
    async pullImages(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => pullImages(ports, request, attempt.signal));
    },
    async resetFailedPulls(key) {
      const attempt = currentAttempt();
      const stored = getWorkloadJob(ports, key);
      if (stored === undefined) return 0;
      await withHeartbeat(attempt, () => stored.save({ ...stored.progress, failed: [] }, attempt.signal));
      return stored.progress.failed.length;
    },
  };
}
