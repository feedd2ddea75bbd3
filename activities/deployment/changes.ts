/** Waits for a change to a Deployment or to the objects that it controls. */
import type { Deployment } from '../../crds/deployment.ts';
import { CONTROLLER_INDEX, UID_INDEX } from '../ports.ts';
import type { DeploymentPorts } from './ports.ts';

export interface ChangeListener {
  /** Returns true at once if there was a change since the listener was added. @throws the signal's reason. */
  wait(timeoutMs: number, signal: AbortSignal): Promise<boolean>;
  stop(): void;
}

export function listenForChange(ports: DeploymentPorts, { metadata: { uid = '' } }: Deployment): ChangeListener {
  const changed = Promise.withResolvers<boolean>();
  const onChange = (): void => changed.resolve(true);
  const giveUp = (): void => changed.resolve(false);
  const stops = [
    ports.deployments.subscribe(UID_INDEX, uid, onChange),
    ports.replicaSets.subscribe(CONTROLLER_INDEX, uid, onChange),
    ports.imageLoaders.subscribe(CONTROLLER_INDEX, uid, onChange),
  ];
  return {
    async wait(timeoutMs, signal) {
      const timer = setTimeout(giveUp, timeoutMs);
      signal.addEventListener('abort', giveUp);
      const hasChanged = await changed.promise;
      clearTimeout(timer);
      signal.removeEventListener('abort', giveUp);
      signal.throwIfAborted();
      return hasChanged;
    },
    stop() {
      for (const stop of stops) stop();
    },
  };
}
