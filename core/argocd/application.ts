/** The fields of an Argo CD Application that Holdfast reads. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';

/** Asks Argo CD to compare with the latest commit. Argo CD removes it in the write that stores the result. */
export const REFRESH_ANNOTATION = 'argocd.argoproj.io/refresh';

export interface ResourceId {
  group?: string;
  kind: string;
  namespace?: string;
  name: string;
}

/** A task of a sync. `hookPhase` is also set for resources that are no hooks. */
export interface TaskResult extends ResourceId {
  hookType?: string;
  hookPhase?: string;
  status?: string;
}

export interface ComparedResource extends ResourceId {
  status?: string;
  syncWave?: number;
  requiresPruning?: boolean;
}

/** An application has either the singular or the plural fields. */
export interface Revisions {
  revision?: string;
  revisions?: string[];
}

export interface Sources {
  source?: object;
  sources?: object[];
}

export interface Application extends KubernetesObject {
  spec?: {
    destination?: { name?: string; server?: string };
    syncPolicy?: { automated?: { enabled?: boolean; prune?: boolean } | null; syncOptions?: string[] };
  };
  /** Present until the sync has ended. */
  operation?: { sync?: { syncOptions?: string[] }; retry?: { refresh?: boolean } };
  status?: {
    sync?: Revisions & { status?: string; comparedTo?: Sources };
    resources?: ComparedResource[];
    conditions?: { type: string }[];
    operationState?: {
      phase?: string;
      /** Also set while a running sync waits for its next attempt. */
      finishedAt?: string;
      syncResult?: Revisions & Sources & { resources?: TaskResult[] };
    };
  };
}
