/** A HookRun, as the pages of workloads and Releases show it. */

import type { Badge } from '../../client/overview/types.ts';

export interface Point {
  time: string;
  verdict: string;
  value?: string;
  number?: number;
  message?: string;
}

export interface MetricPlot {
  name: string;
  badge: Badge;
  /** What the provider was asked, without credentials. */
  query?: string;
  /** Such as `Succeeds if result < 0.05`. */
  rules: string[];
  /** The bounds of those conditions that compare the result with a number. */
  thresholds: number[];
  measured: number;
  points: Point[];
}

export interface HookCard {
  name: string;
  title: string;
  badge: Badge;
  message?: string;
  startedAt?: string;
  metrics: MetricPlot[];
}
