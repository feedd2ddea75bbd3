/** Temporal entry point of the Deployment activity. */
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import { RolloutClient, type RolloutClientPorts } from './rollout-client.ts';
import { DeploymentSync } from './sync.ts';
import type { DeploymentActivities } from './types.ts';

/** The workflow never cancels the activity, so heartbeats only detect a dead worker. */
const HEARTBEAT_MS = 4_000;

export const createDeploymentActivities = (ports: RolloutClientPorts): DeploymentActivities => ({
  async syncDeployment(request) {
    const attempt = currentAttempt();
    const sync = new DeploymentSync(ports, new RolloutClient(ports, request, attempt), attempt.signal);
    return await withHeartbeat(attempt, () => sync.run(request), HEARTBEAT_MS);
  },
});
