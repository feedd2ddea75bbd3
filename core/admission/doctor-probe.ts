/**
 * `holdfast doctor` and the leader evict this pod in a dry run. The API server calls the webhook before it looks for the
 * pod, and only the admission server answers with this code and reason.
 */
export const DOCTOR_PROBE = { podName: 'holdfast-doctor-probe', code: 409, reason: 'HoldfastProbe' } as const;

/** With this annotation, the Eviction names a game server to query. The code and reason say that it did not answer. */
export const GAME_PROBE = {
  annotation: 'holdfast.dev/probe-pod',
  code: 424,
  reason: 'HoldfastProbeUnanswered',
} as const;

/** It gets only these dry runs, and fails closed, so that the API server reports a call that has failed. */
export const PROBE_WEBHOOK = { name: 'path-check.holdfast.dev', timeoutMs: 10_000 } as const;
