/** Settings shared by the containers of VM pods and cleanup pods. */

export const CONTAINER_DEFAULTS = {
  // A VM must be able to start while the registry is unavailable, even with the tag `latest`.
  imagePullPolicy: 'IfNotPresent',
  terminationMessagePolicy: 'FallbackToLogsOnError',
} as const;

export const restrictedContext = (capabilities: readonly string[] = []): object => ({
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'], ...(capabilities.length > 0 && { add: capabilities }) },
});

/** Only for containers that exit after one short task. */
export const rootContext = (capabilities: readonly string[]): object => ({
  ...restrictedContext(capabilities),
  runAsUser: 0,
  runAsNonRoot: false,
});
