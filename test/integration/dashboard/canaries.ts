/** Workloads with canary steps, and what the cluster has recorded about them. */
import type { Command } from '../../../crds/command.ts';
import type { Commands } from '../../support/commands.ts';

export const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
const THREE_PAUSES = [{ partition: 1, pause: {} }, { pause: {} }, { pause: {} }];

interface CanaryOptions {
  namespace?: string;
  steps?: object[];
  image?: string;
}

export const pathOf = (name: string, namespace = 'default'): string => `/ns/${namespace}/gamedeployment/${name}`;

export const aCanary = (name: string, { namespace, steps = THREE_PAUSES, image = 'game:1' }: CanaryOptions = {}) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind: 'GameDeployment',
  metadata: { namespace, name },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'game', image }] } },
    updateStrategy: { type: 'RollingUpdate', canary: { steps } },
  },
});

/** Creates a GameDeployment, and updates it to `image` until its rollout pauses. */
export async function startCanary(
  cluster: Commands,
  name: string,
  { steps, image = 'game:2' }: Omit<CanaryOptions, 'namespace'> = {},
): Promise<void> {
  await cluster.apply(aCanary(name, { steps }));
  await cluster.waitFor(`gamedeployment/${name}`, 'Ready');
  await cluster.setImage(`gamedeployment/${name}`, image);
  await cluster.waitFor(`gamedeployment/${name}`, 'Paused');
}

/** Sorted, and each as `<verb> <phase>`. */
export async function listCommands(cluster: Pick<Commands, 'get'>, target: string): Promise<string[]> {
  const { items }: { items: Command[] } = await cluster.get('commands.holdfast.dev');
  return items
    .filter(({ spec }) => spec.target.name === target)
    .map(({ spec, status }) => `${spec.verb} ${status?.phase}`)
    .sort();
}
