/** The controller's part in `spec.livenessProbe`. The agent runs the probe, and restarts the guest. */

import type { Cause } from '../cause.ts';
import type { Instance, Vm } from './observation.ts';

/** Only the init container of a new pod can connect the agent to a guest on a TAP device. */
export const needsPodForProbe = ({ spec }: Vm, { agent }: Instance): boolean =>
  spec.livenessProbe !== undefined && agent?.canProbe === false;

export function explainInactiveProbe(vm: Vm, instance: Instance): Cause | undefined {
  if (!needsPodForProbe(vm, instance)) return undefined;
  return {
    reason: 'NoRoute',
    message:
      'spec.livenessProbe is ignored, because the agent has no route to the guest in this pod. If a new pod does not end this, see the log of its container prepare',
  };
}
