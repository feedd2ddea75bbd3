/** Services, PodDisruptionBudgets and the routes of the Gateway API, as far as Holdfast reads them. */
import type { Condition, KubernetesObject, LabelSelector } from './kubernetes.ts';

/** On a Service or PodDisruptionBudget: the name of the Deployment for which Holdfast may narrow its selector. */
export const DEPLOYMENT_LABEL = 'holdfast.dev/deployment';

/** What a cache keeps of `managedFields`. */
export interface Ownership {
  /** Holdfast has an entry, with which a server-side apply would conflict. */
  hasOwnEntry?: true;
  /** No other field manager owns a Service's selector, so it comes from no manifest. */
  isSelectorUnowned?: true;
}

export interface Service extends KubernetesObject, Ownership {
  spec?: {
    type?: string;
    clusterIP?: string;
    publishNotReadyAddresses?: boolean;
    selector?: Record<string, string>;
    externalIPs?: string[];
    ports?: { name?: string; port: number; nodePort?: number; protocol?: string }[];
  };
  status?: { loadBalancer?: { ingress?: { ip?: string; hostname?: string; ports?: { error?: string }[] }[] } };
}

export interface EndpointSlice extends KubernetesObject {
  endpoints?: { conditions?: { ready?: boolean }; targetRef?: { name: string; uid?: string } }[] | null;
}

export interface DisruptionBudget extends KubernetesObject, Ownership {
  kind: 'PodDisruptionBudget';
  spec?: { selector?: LabelSelector; minAvailable?: number | string; maxUnavailable?: number | string };
  status?: { expectedPods?: number; disruptedPods?: Record<string, string> };
}

export interface ObjectReference {
  group?: string;
  kind?: string;
  namespace?: string;
  name: string;
  sectionName?: string;
  port?: number;
}

export interface BackendRef extends ObjectReference {
  /** The API server defaults it to 1. */
  weight?: number;
  filters?: unknown[];
}

export interface RouteRule {
  backendRefs?: BackendRef[];
  /** A cache has only a digest of them. */
  matches?: unknown;
}

export interface Route extends KubernetesObject, Ownership {
  kind: 'HTTPRoute' | 'GRPCRoute';
  spec?: { parentRefs?: ObjectReference[]; rules?: RouteRule[] };
  status?: { parents?: { parentRef: ObjectReference; conditions?: Condition[] }[] };
}
