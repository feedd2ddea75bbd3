/** The commands that messages name to stop a server. */
import type { Pod } from '../../crds/kubernetes.ts';

/** `"true"` on a pod lets it be evicted or deleted in spite of its claim and its players, after a last attempt of its hook. */
export const ALLOW_REMOVAL_ANNOTATION = 'holdfast.dev/allow-removal';
/** The same without that attempt. The API server then lets a deletion pass without asking Holdfast. */
export const WITHOUT_HOOK_ANNOTATION = 'holdfast.dev/allow-removal-without-hook';

/** The annotation also lets a Service go that has players behind it. */
export const allowsRemoval = ({ metadata }: Pick<Pod, 'metadata'>): boolean =>
  metadata.annotations?.[ALLOW_REMOVAL_ANNOTATION] === 'true';
export const ALLOW_REMOVAL_ADVICE = `set the annotation ${ALLOW_REMOVAL_ANNOTATION}=true`;

const restartCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `holdfast restart ${pods.map((name) => `--pod ${name}`).join(' ')} -n ${namespace}`;

/** Stops a server once its match has ended, its hook has passed and its players have left. */
export const requestCommand = (namespace: string | undefined, pod: string): string => restartCommand(namespace, [pod]);

/** Stops servers in spite of their claims and players, after a last attempt of their hook, even if that fails. */
export const forceCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `${restartCommand(namespace, pods)} --force`;

/** Stops a server at once. It needs no part of Holdfast to run. */
export const skipHookCommand = ({ metadata: { name, namespace } }: Pick<Pod, 'metadata'>): string =>
  `${forceCommand(namespace, [name])} --skip-hook`;

const annotateWith =
  (key: string) =>
  ({ metadata: { name, namespace } }: Pick<Pod, 'metadata'>): string =>
    `kubectl annotate pod ${name} -n ${namespace} ${key}=true`;

/** These two do the same for an eviction or a deletion that somebody repeats. */
export const overrideCommand = annotateWith(ALLOW_REMOVAL_ANNOTATION);
export const overrideHookCommand = annotateWith(WITHOUT_HOOK_ANNOTATION);
