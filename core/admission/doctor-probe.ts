/**
 * `holdfast doctor` evicts this pod in a dry run. The API server calls the webhook before it looks for the pod, and only
 * the admission server answers with this code and reason.
 */
export const DOCTOR_PROBE = { podName: 'holdfast-doctor-probe', code: 409, reason: 'HoldfastProbe' } as const;
