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

/** How long the API server waits for the eviction webhook, which also gets these dry runs. */
export const EVICTION_WEBHOOK_TIMEOUT_MS = 25_000;
