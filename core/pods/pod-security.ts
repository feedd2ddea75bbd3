/** The names of the policy that replaces the Pod Security level `baseline` in a namespace with host ports or VMs. */

export const ENFORCE_LABEL = 'pod-security.kubernetes.io/enforce';
/** On a namespace: a range such as `7000-7999`. It also turns the policy on there. */
export const ALLOWED_HOST_PORTS_LABEL = 'holdfast.dev/allowed-host-ports';
export const BASELINE_POLICY = 'holdfast-baseline';
/** On a namespace: it lifts the policy for namespaces with VMs. */
export const OPT_OUT_LABEL = 'holdfast.dev/allow-privileged-pods';
/** The binding that applies that policy, before it is on, to the pods that have this label. */
export const VM_BASELINE_CHECK = `${BASELINE_POLICY}-vms-check`;
export const BASELINE_CHECK_LABEL = 'holdfast.dev/baseline-check';

const HOST_PORT_HINT = `an administrator can allow host ports with the policy ${BASELINE_POLICY} (see docs/security.md#host-ports)`;

/** Pod Security's refusal has no field that names the control, so only its text shows it. The end may be cut off later. */
export const withHostPortHint = (refusal: string): string =>
  /violates PodSecurity .*\bhostPort \(/.test(refusal) ? `${HOST_PORT_HINT}: ${refusal}` : refusal;
