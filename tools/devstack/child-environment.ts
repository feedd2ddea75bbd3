/** Isolates a stack's child processes from the user's Temporal and Kubernetes settings. */

/** Variables that would point a program at another server or change its defaults. */
const EXCLUDED_VARIABLES = /^(?:TEMPORAL_|ETCD_|KWOK_|KUBECTL_|KUBE_|KUBECONFIG$|HOLDFAST_(?!DEBUG$|WORKFLOW_BUNDLE$))/;

/** Returns `inherited` without the excluded variables, plus `overrides`. */
export function childEnvironment(overrides: NodeJS.ProcessEnv, inherited = process.env): NodeJS.ProcessEnv {
  const kept = Object.entries(inherited).filter(([name]) => !EXCLUDED_VARIABLES.test(name));
  // KUBERC=off stops kubectl from reading flag defaults from the home directory.
  return { ...Object.fromEntries(kept), KUBERC: 'off', ...overrides };
}

/** A release's own devstack builds its images, and rejects a version of Kubernetes that it does not know. */
export const getReleaseBuildEnvironment = (): NodeJS.ProcessEnv => ({ ...process.env, DEVSTACK_KUBERNETES: undefined });
