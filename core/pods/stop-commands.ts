/** The commands that messages name to stop a server. */
import type { Pod } from '../../crds/kubernetes.ts';

/** `"true"` on a pod lets it be evicted or deleted in spite of its claim, its hook and its players. */
export const ALLOW_REMOVAL_ANNOTATION = 'holdfast.dev/allow-removal';

const restartCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `holdfast restart ${pods.map((name) => `--pod ${name}`).join(' ')} -n ${namespace}`;

/** Stops a server once its match has ended, its hook has passed and its players have left. */
export const requestCommand = (namespace: string | undefined, pod: string): string => restartCommand(namespace, [pod]);

/** Stops servers in spite of their claims, hooks and players. It needs no part of Holdfast to run. */
export const forceCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `${restartCommand(namespace, pods)} --force`;

export const overrideCommand = ({ metadata: { name, namespace } }: Pick<Pod, 'metadata'>): string =>
  `kubectl annotate pod ${name} -n ${namespace} ${ALLOW_REMOVAL_ANNOTATION}=true`;
