/** Turns the answers that a client got during a rollout into the downtime of each server. */

export interface PodAnswers {
  /** What the rollout did to the pod. */
  fate: 'kept' | 'deleted' | 'created';
  answeredAtMs: readonly number[];
}

const longestGapSeconds = (timesMs: readonly number[]): number =>
  timesMs.reduce((longest, atMs, index) => Math.max(longest, atMs - (timesMs[index - 1] ?? atMs)), 0) / 1000;

/** A deleted pod has no successor of its own, so the n-th that stops is paired with the n-th that starts. */
export function listDowntimeSeconds(pods: readonly PodAnswers[]): number[] {
  const answersOf = (wanted: PodAnswers['fate']): (readonly number[])[] =>
    pods.filter(({ fate }) => fate === wanted).map(({ answeredAtMs }) => answeredAtMs);
  const sorted = (times: number[]): number[] => times.toSorted((left, right) => left - right);
  const stops = sorted(answersOf('deleted').flatMap((times) => times.slice(-1)));
  const starts = sorted(answersOf('created').flatMap((times) => times.slice(0, 1)));
  if (stops.length !== starts.length) throw new Error(`${stops.length} servers stopped, but ${starts.length} started`);
  return [
    ...answersOf('kept').map(longestGapSeconds),
    ...stops.map((stopMs, index) => Math.max(0, (starts[index] ?? stopMs) - stopMs) / 1000),
  ];
}
