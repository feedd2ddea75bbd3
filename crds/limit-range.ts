/** The fields of a LimitRange that Holdfast reads. */
import type { KubernetesObject } from './kubernetes.ts';

export type ResourceName = 'cpu' | 'memory';
export type ResourceList = Partial<Record<ResourceName, string>>;

type Bound = 'min' | 'max' | 'maxLimitRequestRatio' | 'default' | 'defaultRequest';

export interface LimitRange extends KubernetesObject {
  spec?: { limits?: ({ type: string } & Partial<Record<Bound, ResourceList>>)[] };
}
