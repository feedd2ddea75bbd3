/** Selects and groups the Warning events of some objects, for the CLI and the dashboard. */

import { hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateText } from '../../../core/util/truncate.ts';
import { SUMMARY_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { EVENT_SOURCE } from '../../../kubernetes/event-format.ts';

const MAX_ROWS = 10;
const MAX_MESSAGE_LENGTH = 1_000;

/** Reporters differ in which of the times and counts they set. */
export interface CoreEvent extends KubernetesObject {
  involvedObject: { kind?: string; name?: string; uid?: string };
  reason?: string;
  message?: string;
  reportingComponent?: string;
  count?: number;
  eventTime?: string | null;
  lastTimestamp?: string | null;
  series?: { count: number; lastObservedTime: string };
}

interface EventRow {
  object: string;
  reason: string;
  message: string;
  count: number;
  time: string;
}

/** Newest first. Pods with the same message share a row, so that they do not push out the other causes. */
export function toWarningRows(all: readonly CoreEvent[], subjects: readonly KubernetesObject[]): EventRow[] {
  if (all.length === 0) return [];
  const byUid = new Map(subjects.map((subject) => [subject.metadata.uid, subject]));
  const own = all.filter((event) => {
    const subject = byUid.get(event.involvedObject.uid);
    return subject !== undefined && !isExpected(event, subject);
  });
  own.sort((a, b) => Date.parse(timeOf(b)) - Date.parse(timeOf(a)));
  const groups = Map.groupBy(own, (event) => {
    const {
      involvedObject: { kind, name = '' },
      reason,
      message,
    } = event;
    // The kubelet gives different causes under one reason. Holdfast's messages of one reason differ only in a pod's name or a time.
    return JSON.stringify([kind, reason, isHoldfasts(event) || message?.replaceAll(name, '')]);
  });
  return [...groups.values()].slice(0, MAX_ROWS).map((group) => {
    const newest = group[0]!;
    const { metadata, involvedObject, reason, message = '' } = newest;
    // A page suggests the commands that apply now, which may not be those of an old message.
    const text = isHoldfasts(newest)
      ? (metadata.annotations?.[SUMMARY_ANNOTATION] ?? message.replace(/\.$/, ''))
      : message;
    const others = new Set(group.map((each) => each.involvedObject.uid)).size - 1;
    return {
      object: printable(`${involvedObject.kind} ${involvedObject.name}${others > 0 ? ` and ${others} more` : ''}`),
      reason: printable(reason),
      message: truncateText(printable(text), MAX_MESSAGE_LENGTH),
      count: group.reduce((sum, { series, count }) => sum + (series?.count ?? count ?? 1), 0),
      time: timeOf(newest),
    };
  });
}

const isHoldfasts = ({ reportingComponent }: CoreEvent): boolean => reportingComponent === EVENT_SOURCE;

/** An admission policy holds back the native controller in each rollout of an opted-in Deployment. That is no cause of trouble. */
const isExpected = (event: CoreEvent, subject: KubernetesObject): boolean =>
  event.reason === 'ReplicaSetCreateError' && !isHoldfasts(event) && hasCanaryAnnotation(subject as Deployment);

const timeOf = ({ series, lastTimestamp, eventTime, metadata }: CoreEvent): string =>
  series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata.creationTimestamp ?? '';
