/** Puts the pods' history and the lost requests into words, on one clock. */
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { getReadinessGateState, isReady } from '../../../core/pods/predicates.ts';
import { MOVE_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { LoadResult } from '../../devstack/service-load-process.ts';
import type { Moment, PodHistory } from './pod-history.ts';

export function describeMoment({ pod, isGone, isInSlice }: Moment): string {
  if (isGone) return 'gone';
  const { annotations, deletionTimestamp, generation } = pod.metadata;
  const container = pod.status?.containerStatuses?.[0];
  const words = [
    `generation ${generation}`,
    deletionTimestamp && 'terminating',
    annotations?.[MOVE_ANNOTATION] && 'marked',
    getReadinessGateState(pod) === 'closed' && 'gate closed',
    imagePatchOf(pod)?.delivery?.step,
    container?.state?.running && `run ${container.restartCount} ${container.ready ? 'ready' : 'started'}`,
    playerStateOf(pod),
    isReady(pod) && 'Ready',
    isInSlice && 'in EndpointSlice',
  ];
  return words.filter(Boolean).join(', ');
}

const formatEntry = (sinceMs: number, text: string): string => `${(sinceMs / 1000).toFixed(2)} ${text}`;

/** By pod: its states, each after the seconds since `startedAtMs`. */
export function formatTimelines(history: PodHistory, startedAtMs: number): Record<string, string[]> {
  const format = (moments: readonly Moment[]): string[] =>
    moments
      .map((moment) => ({ atMs: moment.atMs, state: describeMoment(moment) }))
      .filter(({ state }, index, all) => state !== all[index - 1]?.state)
      .map(({ atMs, state }) => formatEntry(atMs - startedAtMs, state));
  return Object.fromEntries([...history.read()].map(([name, moments]) => [name, format(moments)]));
}

export const formatLosses = (lost: LoadResult['lost'], startedAtMs: number): string[] =>
  lost.map(({ sentAtMs, reason }) => formatEntry(sentAtMs - startedAtMs, reason));
