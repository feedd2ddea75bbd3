/** Real API servers, Temporal and controller processes, with simulated nodes and agents. */

import { readFileSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { parse } from 'yaml';
import { NAME_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { vmBaselinePolicyObjects } from '../../../deploy/manifests/baseline-policy.ts';
import { vmAccessObjects } from '../../../deploy/manifests/vm-rbac.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodes, events, pods } from '../../../kubernetes/resource-types.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import type { ComponentName } from '../../../tools/devstack/servers.ts';
import { startDevstack } from '../../../tools/devstack/stack.ts';
import { connectTemporal } from '../../../workers/temporal/connection.ts';
import { computeNodeId } from '../../../workflows/ids.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { ControllerProcess } from '../../support/faults/process.ts';
import { computeNode, MINIMAL } from '../../support/fixtures/compute-nodes.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { TEST_IDENTITY } from '../../support/temporal.ts';
import { type AgentOptions, createNodeAgent, runAgents } from './simulated-agents.ts';

export type VmCluster = Awaited<ReturnType<typeof startVmCluster>>;
export type ControlPlane = Awaited<ReturnType<typeof startControlPlane>>;

/** A cluster that can run VMs on node-1 and so on. */
export async function startVmCluster(
  nodes: number,
  components: ComponentName[] = [],
  agentOptions?: AgentOptions,
  postgres = false,
) {
  const stack = await startDevstack({
    postgres,
    nodes,
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', ...components],
  });
  const commands = commandsFor(stack.env);
  const client = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, userAgent: 'test' });
  await commands.apply({ apiVersion: 'v1', kind: 'List', items: [...vmBaselinePolicyObjects(), ...vmAccessObjects()] });
  await commands.apply({
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { namespace: SYSTEM_NAMESPACE, name: AGENT_ACCOUNT },
  });
  for (let number = 1; number <= nodes; number++) await createNodeAgent(client, `node-${number}`);
  const stopped = new AbortController();
  const agents = runAgents(client, stopped.signal, agentOptions);
  return {
    stack,
    client,
    ...commands,
    vmPods: async (name?: string) =>
      (await client.list(pods, { labelSelector: name ? `${NAME_LABEL}=${name}` : NAME_LABEL })).items,
    /** A kubeconfig of the ServiceAccount that the member installation creates. */
    async memberKubeconfig() {
      const config = parse(readFileSync(stack.kubeconfig, 'utf8'));
      const { server, 'certificate-authority': caFile } = config.clusters[0].cluster;
      config.clusters[0].cluster = { server, 'certificate-authority-data': readFileSync(caFile, 'base64') };
      config.users[0].user.token = (
        await commands.kubectl('create', 'token', 'holdfast-member', '-n', SYSTEM_NAMESPACE)
      ).trim();
      return config;
    },
    async stop() {
      stopped.abort();
      await agents;
      await client.close();
      await stack.stop();
    },
  };
}

/** Such a cluster with Holdfast installed and one controller, which gets `flags`. */
export async function startControlPlane({
  nodes = 1,
  flags = [] as string[],
  agents = {} as AgentOptions,
  install = [] as string[],
  postgres = false,
  /** Takes the place of `holdfast install`, and returns the controller's own variables. */
  prepare = undefined as ((cluster: VmCluster) => Promise<Record<string, string>>) | undefined,
} = {}) {
  const cluster = await startVmCluster(nodes, ['temporal'], agents, postgres);
  const env = cluster.stack.env as Record<string, string>;
  const own = prepare ? await prepare(cluster) : await cluster.holdfast('install', ...install).then(() => ({}));
  const controllers: (ControllerProcess & { url: string })[] = [];
  const startController = async (overrides: Record<string, string> = {}) => {
    const listen = `127.0.0.1:${(await findPorts(['listen'])).listen}`;
    const args = [
      'apps/cli/main.ts',
      'controller',
      '--vms',
      `--listen=${listen}`,
      `--identity=controller-${controllers.length}`,
      ...flags,
    ];
    const url = `http://${listen}`;
    const controller = new ControllerProcess({
      command: process.execPath,
      args,
      env: { ...env, ...own, ...overrides },
      cwd: ROOT,
      readyUrl: `${url}/readyz`,
    });
    controllers.push(Object.assign(controller, { url }));
    await controller.whenReady();
  };
  await startController();
  const temporal = await connectTemporal({
    temporalAddress: env.TEMPORAL_ADDRESS,
    temporalNamespace: 'default',
    ignoresEnvironment: true,
    identity: TEST_IDENTITY,
  });
  return {
    ...cluster,
    ...vmOperations(cluster),
    controllers,
    startController,
    temporal: temporal.client,
    workflow: (name: string) => temporal.client.workflow.getHandle(computeNodeId(refOf(name))),
    async stop() {
      await Promise.all([temporal.close(), ...controllers.map((each) => each.kill())]);
      await cluster.stop();
    },
  };
}

/** `name` or `namespace/name`. */
function refOf(text: string) {
  const [name = '', namespace = 'default'] = text.split('/').reverse();
  return { namespace, name };
}

function vmOperations({ client }: VmCluster) {
  const findVm = (name: string) => findObject(client, computeNodes, refOf(name));
  const whenGone = (name: string) =>
    eventually(`${name} is gone`, () => findVm(name), { until: (vm) => vm === undefined });
  return {
    findVm,
    whenGone,
    /** The API server sets the defaults, which differ between releases. Only a VM that names its mode migrates live. */
    createVm: (name: string, spec: object = {}) =>
      client.create(computeNodes, {
        ...computeNode(name),
        spec: { ...MINIMAL, ...spec, network: { mode: 'Bridge', ...fieldsOf(fieldsOf(spec).network) } } as never,
        metadata: refOf(name),
      }),
    patchVm: (name: string, spec: object) => client.patch(computeNodes, refOf(name), mergePatch({}, { spec })),
    deleteVms: (...names: string[]) =>
      Promise.all(names.map((name) => client.delete(computeNodes, refOf(name)).then(() => whenGone(name)))),
    /** Waits until the status of the current generation matches, and returns it. */
    async whenStatus(name: string, expected: object) {
      const { metadata } = await client.get(computeNodes, refOf(name));
      const check = async () => {
        const { status = {} } = await client.get(computeNodes, refOf(name));
        expect(status, `${name}: ${status.reason} ${status.message}`).toMatchObject({
          observedGeneration: metadata.generation,
          ...expected,
        });
        return status;
      };
      return await vi.waitFor(check, UNTIL_HUNG);
    },
    whenEvent: (name: string, reason: string) =>
      eventually(
        `${name} has the event ${reason}`,
        async () =>
          (await client.list(events, { fieldSelector: `involvedObject.name=${name},reason=${reason}` })).items[0],
      ),
  };
}

/** The text of a history with its payloads decoded. */
export const historyText = (value: unknown): string => {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  return typeof value === 'object' && value !== null ? Object.values(value).map(historyText).join(' ') : String(value);
};
