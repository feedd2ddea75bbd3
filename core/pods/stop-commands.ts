/** The commands that messages name to stop a server. */

const restartCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `holdfast restart ${pods.map((name) => `--pod ${name}`).join(' ')} -n ${namespace}`;

/** Stops a server once its match has ended, its hook has passed and its players have left. */
export const requestCommand = (namespace: string | undefined, pod: string): string => restartCommand(namespace, [pod]);

/** Stops servers in spite of their claims, hooks and players. It needs no part of Holdfast to run. */
export const forceCommand = (namespace: string | undefined, pods: readonly string[]): string =>
  `${restartCommand(namespace, pods)} --force`;
