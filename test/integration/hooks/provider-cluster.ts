/** Starts real servers for the providers that need a cluster, and takes single measurements as the activity does. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { type MeasurementInput, makeMeasurement } from '../../../activities/hooks/measurement.ts';
import { deleteActiveJobs } from '../../../activities/hooks/providers/job.ts';
import { createHookResources } from '../../../activities/hooks/resources.ts';
import { createPlayerQuerier } from '../../../activities/players/query.ts';
import type { FinishedMeasurement, RunningMeasurement } from '../../../core/hooks/metric-result.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Metric } from '../../../crds/metric.ts';
import type { MetricProvider } from '../../../crds/provider.ts';
import { hookKindObjects, rbacObjects } from '../../../deploy/manifests/rbac.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { hookRuns, type ResourceType } from '../../../kubernetes/resource-types.ts';
import type { ComponentName } from '../../../tools/devstack/servers.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { copyKubeconfig } from '../kubernetes/api-server.ts';
import { runKubectl } from './kubectl.ts';

export type MeasureOptions = Partial<MeasurementInput> &
  Partial<Omit<Metric, 'provider'>> & { arguments?: Record<string, string> };

export class ProviderCluster {
  readonly stack: Devstack;
  /** A cluster admin client. */
  readonly client: KubernetesClient;
  /** The client used for measurements. It has only the RBAC permissions that `holdfast install` grants. */
  readonly #controller: KubernetesClient;
  readonly #resources: ReturnType<typeof createHookResources>;

  private constructor(stack: Devstack, client: KubernetesClient, controller: KubernetesClient, kinds: ResourceType[]) {
    this.stack = stack;
    this.client = client;
    this.#controller = controller;
    this.#resources = createHookResources(controller, { kinds });
  }

  static async open(components: ComponentName[], kinds: ResourceType[] = []): Promise<ProviderCluster> {
    const stack = await startTestCluster(components);
    const client = createKubernetesClient({ kubeconfigPath: stack.kubeconfig });
    const manifests = [...rbacObjects({ jobHooks: true }), ...hookKindObjects(kinds)]
      .map((object) => stringify(object))
      .join('---\n');
    writeFileSync(join(stack.dir, 'rbac.yaml'), manifests);
    // Files that share the API server apply these at the same time, which only server-side apply survives.
    await runKubectl(stack, 'apply', '--server-side', '-f', join(stack.dir, 'rbac.yaml'));
    const token = (await runKubectl(stack, 'create', 'token', 'holdfast', '-n', 'holdfast-system')).trim();
    const kubeconfigPath = copyKubeconfig(stack, 'controller', () => ({ user: { token } }));
    return new ProviderCluster(stack, client, createKubernetesClient({ kubeconfigPath }), kinds);
  }

  async close(): Promise<void> {
    await this.#resources.agents.close();
    await this.#controller.close();
    await this.client.close();
    await this.stack.stop();
  }

  kubectl(...args: string[]): Promise<string> {
    return runKubectl(this.stack, ...args);
  }

  /** Creates a HookRun to own the objects that its measurements create. */
  async createRun(name: string): Promise<MeasurementInput['run']> {
    const metrics = [{ name: 'm', provider: { web: { url: 'http://nobody' } } }];
    const object = {
      apiVersion: 'tkex.tencent.com/v1alpha1',
      kind: 'HookRun',
      metadata: { name, namespace: NAMESPACE },
    };
    const created = await this.client.create(
      hookRuns as ResourceType,
      { ...object, spec: { metrics } } as KubernetesObject,
    );
    return { namespace: NAMESPACE, name, uid: created.metadata.uid ?? '', podUid: undefined };
  }

  deleteActiveJobs(run: MeasurementInput['run']): Promise<void> {
    return deleteActiveJobs(this.#controller, run);
  }

  async measure(
    provider: MetricProvider,
    options: MeasureOptions = {},
  ): Promise<FinishedMeasurement | RunningMeasurement> {
    const { arguments: argumentValues = {}, run, args, number = 1, begunAt, ...metric } = options;
    const input = {
      run: run ?? { namespace: NAMESPACE, name: 'run', uid: 'u', podUid: undefined },
      args: args ?? new Map(Object.entries(argumentValues)),
      ...{ number, begunAt },
    };
    const log = { warn: (fields: object, message: string) => console.warn(message, fields) };
    const players = createPlayerQuerier(this.#resources.agents.guard);
    const ports = { client: this.#controller, nowMs: Date.now, log, players, ...this.#resources };
    return makeMeasurement({ name: 'm', provider, ...metric }, input, ports, new AbortController().signal);
  }
}
