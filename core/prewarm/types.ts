/** What workloads and ImageLoaders have in common: the images to pull, and how far the nodes are. */
import type { ActivePull } from '../../crds/image-loader.ts';
import type { OwnerReference, Taint } from '../../crds/kubernetes.ts';
import type { Fields } from '../util/plain-json.ts';

export interface PullImage {
  image: string;
  imagePullPolicy?: unknown;
  /** Hot patch paths, which must be directories of the image. */
  directories?: string[];
}

export interface PullSettings {
  parallelism: number;
  timeoutSeconds: number;
  attempts: number;
  /** With `pause`, no further node starts after a failure. */
  onFailure: 'pause' | 'continue';
  /** With `continue`, a node whose pull pod is refused is stored in `refused`. Otherwise it has failed. */
  onRefusal?: 'continue';
}

export interface LeftOutNode {
  node: string;
  taint: Taint;
}

export interface PullJob extends PullSettings {
  /** The object that stores the progress and owns the pull pods. */
  owner: OwnerReference;
  /** Distinguishes the jobs of one owner. */
  number: number;
  images: PullImage[];
  /** The fields of a pod spec that affect a pull. */
  podSpec: Fields;
  /** The user of the pods that need the images, which the namespace therefore allows. */
  user?: number;
  /** The Ready nodes that need the images. */
  nodes: string[];
  /** The selected nodes that may get no pull pod. A workload has none, because it pulls only where its pods run. */
  leftOut?: LeftOutNode[];
}

export interface PullError {
  message: string;
  image?: string;
  /** The image is unusable, so neither a retry nor `continue` helps. */
  isFatal?: true;
}

/** The API server or the kubelet has refused the pull pod, which says nothing about the image. */
export interface PullRefusal {
  refused: string;
  /** A full quota may have room at the next attempt. */
  mayPass?: boolean;
}

/** Only a failure that is repeated has a `time`. */
export type PullFailure = PullError & { node: string; time?: string };

export interface PullProgress {
  /** Node names. In a workload, a hash stands for a node that has no pod left to update. */
  loaded: string[];
  active: ActivePull[];
  failed: PullFailure[];
  /** The nodes that can get no pull pod, named as in `loaded`, and the latest reason. */
  refused?: { nodes: string[]; message: string };
}

export interface PullSummary {
  phase: 'Pulling' | 'Succeeded' | 'Failed';
  desired: number;
  succeeded: number;
  failed: number;
}
