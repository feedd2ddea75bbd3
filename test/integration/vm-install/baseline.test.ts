/** The policies of a namespace with VMs, as a member cluster gets them. The full tier adds the oldest Kubernetes. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { toDefinition } from '../../../core/compute-node/definition.ts';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { PlacedVm } from '../../../core/compute-node/observation.ts';
import { renderVmPod } from '../../../core/compute-node/pod/vm-pod.ts';
import type { NodeRuntime } from '../../../core/compute-node/protocol.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import type { Placement } from '../../../crds/compute/allocation.ts';
import { connectApi } from '../../../tools/devstack/api.ts';
import { defaultKubernetesVersion, NEWEST_KUBERNETES } from '../../../tools/devstack/binaries.ts';
import { readCredentials } from '../../../tools/devstack/credentials.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { describeWith, MICROMAMBA } from '../../support/prerequisites.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
import { podOf } from '../admission/baseline-pods.ts';
import { IMAGE_FLAGS } from './settings.ts';

const REFUSED = 'At the Pod Security level baseline';
const RANGE = { 'holdfast.dev/allowed-host-ports': '7000-7999' };
const WITH_VMS = {
  team: {},
  privileged: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  ports: RANGE,
  exempt: { 'holdfast.dev/allow-privileged-pods': 'true' },
};

const placement = { node: 'n1', cpuMillis: 250, memoryMiB: 1024, instanceId: randomUUID() } as Placement;
const runtime = { accelerator: 'tcg', agentImage: 'agent', vmImage: 'qemu', imagePullSecrets: [] as string[] };
const vm = computeNode('db', {}, { placement }) as PlacedVm;
const definition = toDefinition(vm, placement, {});
const { metadata, spec } = renderVmPod({ vm, placement, runtime: runtime as NodeRuntime, definition });

const vmPod = (meta: object = {}, fields: object = {}) => ({
  metadata: { ...metadata, namespace: undefined, name: 'vm-new', ...meta },
  spec: { ...spec, ...fields },
});
const ownedBy = (kind: string, controller?: true) => ({
  ownerReferences: [{ apiVersion: 'v1', kind, name: 'a', uid: 'a', controller }],
});
const INJECTED = { name: 'proxy-init', image: 'proxy', securityContext: { capabilities: { add: ['NET_RAW'] } } };
const READER = podOf({ spec: { volumes: [{ name: 'disks', hostPath: { path: '/var/lib/holdfast/disks' } }] } });

for (const kubernetes of variants([defaultKubernetesVersion(), '1.30'] as const)) {
  describeWith(kubernetes === NEWEST_KUBERNETES ? [] : [MICROMAMBA], `on Kubernetes ${kubernetes}`, () => {
    let stack: Devstack;
    const users = {} as Record<'controller' | 'team' | 'admin', ReturnType<typeof connectApi>>;
    type User = keyof typeof users;

    /** `allowed`, or the message of the refusal. The team claims the controller's field manager. */
    async function send(user: User, method: 'POST' | 'PATCH' | 'DELETE', path: string, body?: object, query = '') {
      const manager = user === 'admin' ? 'argocd-controller' : 'holdfast';
      const url = `/api/v1/namespaces/${path}?${query || `fieldManager=${manager}&dryRun=All`}`;
      const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : undefined;
      const response = await users[user].call(method, url, body, type);
      return response.status < 300 ? 'allowed' : (response.body as { message: string }).message;
    }
    const create = (user: User, pod: object, namespace = 'team') => send(user, 'POST', `${namespace}/pods`, pod);
    const patch = (user: User, path: string, body: object) => send(user, 'PATCH', `team/pods/${path}`, body);
    const deleteAccount = (name: string) => send('team', 'DELETE', `team/serviceaccounts/${name}`);
    const exec = (name: string) =>
      send('team', 'POST', 'team/pods/vm-old/exec', undefined, `container=${name}&stdout=1`);

    async function store(path: string, object: object) {
      expect(await stack.api('POST', path, object)).toMatchObject({ status: 201 });
    }
    const addAccount = (namespace: string, name: string) =>
      store(`/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name } });
    async function connectAs(namespace: string, name: string) {
      const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
      const { token } = ((await stack.api('POST', path, {})).body as { status: { token: string } }).status;
      return connectApi({ ...readCredentials(stack.dir, stack.ports.apiserver, '127.0.0.1'), token });
    }

    beforeAll(async () => {
      stack = await startDevstack({ components: ['kube-apiserver'], kubernetes });
      await commandsFor(stack.env).holdfast('install', '--vm-member', ...IMAGE_FLAGS);
      for (const [name, labels] of Object.entries({ ...WITH_VMS, other: {} })) {
        await store('/api/v1/namespaces', { metadata: { name, labels } });
        await addAccount(name, 'default');
        if (name in WITH_VMS) await addAccount(name, AGENT_ACCOUNT);
      }
      // Even the widest role in a namespace must not pass for the controller.
      await store('/apis/rbac.authorization.k8s.io/v1/namespaces/team/rolebindings', {
        metadata: { name: 'team' },
        roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
        subjects: [{ kind: 'ServiceAccount', name: 'default' }],
      });
      users.admin = { call: stack.api, close: async () => {} };
      users.team = await connectAs('team', 'default');
      users.controller = await connectAs(SYSTEM_NAMESPACE, 'holdfast-member');
      await eventually('the policy is enforced', () => create('team', READER), {
        until: (text) => text.includes(REFUSED),
      });
      const storePod = () =>
        send('controller', 'POST', 'team/pods', vmPod({ name: 'vm-old' }), 'fieldManager=holdfast');
      await eventually('the pod exists', storePod, { until: (text) => text === 'allowed' });
    });
    afterAll(async () => {
      await Promise.all(Object.values(users).map(({ close }) => close()));
      await stack?.stop();
    });

    test("only the controller may create a VM's pod, and a team cannot turn that off", async () => {
      expect(await create('controller', vmPod())).toBe('allowed');
      expect(await create('controller', vmPod(ownedBy('GameDeployment', true)))).toContain(REFUSED);
      expect(await create('team', vmPod())).toContain(REFUSED);
      expect(await create('team', podOf())).toBe('allowed');
      await expect.poll(() => deleteAccount(AGENT_ACCOUNT)).toContain('keeps privileged pods out');
      expect(await deleteAccount('default')).toBe('allowed');
    });

    if (!IS_FULL) return;

    test('a GitOps tool with every permission cannot create one', async () => {
      expect(await create('admin', vmPod())).toContain(REFUSED);
      expect(await send('admin', 'POST', 'team/pods', vmPod(), 'dryRun=All')).toContain(REFUSED);
    });

    test("the controller's pods may have an injected container, and a claim as their owner", async () => {
      const initContainers = [INJECTED, ...spec.initContainers!];
      expect(await create('controller', vmPod(ownedBy('PersistentVolumeClaim'), { initContainers }))).toBe('allowed');
    });

    test('only the controller may change its images, and nobody may add an ephemeral container', async () => {
      const newImage = { spec: { initContainers: [{ name: 'prepare', image: 'other' }] } };
      expect(await patch('controller', 'vm-old', newImage)).toBe('allowed');
      expect(await patch('team', 'vm-old', newImage)).toContain(REFUSED);
      const adopted = { ...newImage, metadata: ownedBy('GameDeployment', true) };
      expect(await patch('controller', 'vm-old', adopted)).toContain(REFUSED);
      expect(await patch('team', 'vm-old', { metadata: { labels: { a: 'b' } } })).toBe('allowed');
      const debug = { spec: { ephemeralContainers: [{ name: 'debug', image: 'debug' }] } };
      expect(await patch('team', 'vm-old/ephemeralcontainers', debug)).toContain(REFUSED);
    });

    test('no command runs in the container that is root', async () => {
      await expect.poll(() => exec('prepare')).toContain('No command may run in the container prepare');
      expect(await exec('agent')).toContain('does not have a host assigned');
    });

    test('the account does not go with its collection either', async () => {
      expect(await send('team', 'DELETE', 'team/serviceaccounts')).toContain('keeps privileged pods out');
    });

    test('the policy applies where VMs are, unless an administrator has opted out', async () => {
      expect(await create('admin', READER, 'privileged')).toContain(REFUSED);
      await addAccount(SYSTEM_NAMESPACE, 'default');
      for (const namespace of ['other', 'exempt', SYSTEM_NAMESPACE])
        expect(await create('admin', READER, namespace)).toBe('allowed');
      expect(await send('admin', 'DELETE', `exempt/serviceaccounts/${AGENT_ACCOUNT}`)).toBe('allowed');
    });

    test('fleets keep their host ports, and a range of ports does not keep VMs out', async () => {
      const game = podOf({ container: { ports: [{ containerPort: 80, hostPort: 9000 }] } });
      expect(await create('team', game)).toBe('allowed');
      await commandsFor(stack.env).holdfast('install', '--no-temporal');
      await expect.poll(() => create('admin', game, 'ports')).toContain('is outside the range');
      expect(await create('controller', vmPod(), 'ports')).toBe('allowed');
    });
  });
}
