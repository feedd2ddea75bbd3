/** What Holdfast needs of a kubelet that not every supported version provides. */

export interface KubeletFeature {
  name: 'SidecarRestart' | 'Resize';
  /** The first Kubernetes version that has the feature by default. */
  since: `1.${number}`;
  /** What users see on a node without it. */
  consequence: string;
}

/** Restarting a native sidecar whose image changed. */
export const SIDECAR_RESTART: KubeletFeature = {
  name: 'SidecarRestart',
  since: '1.32',
  consequence:
    'an in-place update of a native sidecar recreates the pod, and so does a hot patch if the container must restart or the loader has no liveness probe',
};

const RESIZE: KubeletFeature = {
  name: 'Resize',
  since: '1.33',
  consequence: 'an in-place change of CPU or memory recreates the pod',
};

/** Takes a Node's `status.nodeInfo.kubeletVersion`, such as `v1.31.4-eks-2d5f260`. An unknown version lacks nothing. */
export function getMissingKubeletFeatures(kubeletVersion: string | undefined): KubeletFeature[] {
  const minor = minorOf(kubeletVersion ?? '');
  return [SIDECAR_RESTART, RESIZE].filter(({ since }) => minor < minorOf(since));
}

/** A plan asks several times for each pod, and a cluster has few versions. */
const restartsSidecarsCache = new Map<string | undefined, boolean>();

export function restartsSidecars(kubeletVersion: string | undefined): boolean {
  const restarts =
    restartsSidecarsCache.get(kubeletVersion) ?? !getMissingKubeletFeatures(kubeletVersion).includes(SIDECAR_RESTART);
  restartsSidecarsCache.set(kubeletVersion, restarts);
  return restarts;
}

/** NaN for anything but a 1.x version. */
const minorOf = (version: string): number => Number(/^v?1\.(\d+)/.exec(version)?.[1]);
