/** The fields of an autoscaling/v2 HorizontalPodAutoscaler that Holdfast reads. */
import type { KubernetesObject } from './kubernetes.ts';

export interface MetricValue {
  averageUtilization?: number;
  averageValue?: string;
  value?: string;
}

/** `name` is that of a resource. The spec has `target`, and the status has `current`. */
export interface MetricSource {
  name?: string;
  target?: MetricValue;
  current?: MetricValue;
}

export interface Metric {
  resource?: MetricSource;
  containerResource?: MetricSource;
  pods?: MetricSource;
  object?: MetricSource;
  external?: MetricSource;
}

export interface Autoscaler extends KubernetesObject {
  spec?: {
    scaleTargetRef?: { apiVersion?: string; kind?: string; name?: string };
    minReplicas?: number;
    maxReplicas?: number;
    metrics?: Metric[];
  };
  /** `currentMetrics` has the order of `spec.metrics`, with an empty entry for a metric that could not be read. */
  status?: { desiredReplicas?: number; currentMetrics?: Metric[] | null };
}
