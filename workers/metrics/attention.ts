/** The condition `NeedsAttention`. Unlike `Ready`, it tells a crash loop from a slow start, and an open pause from a timed one. */
import type { Registry } from 'prom-client';
import { isFailure, readAttention } from '../../core/outcome/attention.ts';
import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import { type Sample, sampledGauges } from './sampled-gauge.ts';

export interface JudgedObject extends KubernetesObject {
  status?: { conditions?: Condition[] };
}

/** Only objects that need attention have a series, so the gauge keeps its labels in the small mode. */
export function exposeAttention(registry: Registry, list: () => JudgedObject[], nowMs: () => number): void {
  sampledGauges(registry)(
    'holdfast_needs_attention_seconds',
    'Time for which an object has had the condition NeedsAttention with this reason; otherwise absent. needs is repair or decision.',
    ['kind', 'namespace', 'name', 'reason', 'needs'],
    () => list().flatMap((object) => sample(object, nowMs())),
  );
}

function sample({ kind = '', metadata: { namespace = '', name }, status }: JudgedObject, nowMs: number): Sample[] {
  const attention = readAttention(status?.conditions);
  if (attention === undefined) return [];
  const labels = { kind, namespace, name, reason: attention.reason };
  const sinceMs = Date.parse(attention.since ?? '') || nowMs;
  return [[{ ...labels, needs: isFailure(attention) ? 'repair' : 'decision' }, Math.max(0, nowMs - sinceMs) / 1000]];
}
