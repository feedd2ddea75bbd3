/** Installing VM support with the chart and with `holdfast install`, against a real API server. */

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { RELEASE_MEMBER_RULES } from '../../../deploy/manifests/rbac.ts';
import { sanitizeKubeconfig } from '../../../kubernetes/inline-kubeconfig.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { SETTINGS } from '../../../workers/config.ts';
import { readVersion } from '../../../workers/version.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { makeComputeNode } from '../crds/objects.ts';
import { IMAGE, renderChart } from '../install/render-chart.ts';
import { IMAGE_FLAGS, IMAGE_VALUES } from './settings.ts';

const CHART = join(ROOT, 'deploy/chart');
const DAEMON_SET = 'DaemonSet/holdfast-node-agent';
const NAMESPACE = '--namespace=holdfast-system';
const VM_NAMESPACE = '--namespace=holdfast-vm-system';
const ENABLED = { enabled: true, ...IMAGE_VALUES };

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startDevstack({ components: ['kube-controller-manager'] });
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

async function renderInstall(...flags: string[]) {
  const objects = parseAllDocuments(await cluster.holdfast('install', '--dry-run', ...flags)).map((one) => one.toJS());
  return Object.fromEntries(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

describe('rendering', () => {
  const controllerArgs = async (controller: object): Promise<string[]> => {
    const objects = await renderChart(cluster, { vm: { ...ENABLED, controller } });
    return objects['Deployment/holdfast'].spec.template.spec.containers[0].args;
  };

  test('by default, only the CRDs, the backups of worlds, Commands, Releases, a few policies and the roles for users concern VMs', async () => {
    // The backups of worlds have the kinds and the agent's account of VM backups.
    const forWorlds = /^holdfast-(backups|backup-author|vm-agent|locked-claims|claim-backups|claim-schedules)$/;
    const forAllKinds =
      /^holdfast-(baseline|commands|own-keys|not-in-kube-system|view|edit|moderator|release-members?|uninstall-finalizers)$/;
    for (const objects of [await renderChart(cluster), await renderInstall()]) {
      const others = Object.values(objects).filter(
        ({ kind, metadata: { name } }) =>
          kind !== 'CustomResourceDefinition' && !forWorlds.test(name) && !forAllKinds.test(name),
      );
      const forReleases = JSON.stringify(RELEASE_MEMBER_RULES.find(({ resources }) => resources[0] === 'computenodes'));
      expect(JSON.stringify(others).replace(forReleases, '')).not.toMatch(/-vm|compute/);
    }
  });

  test('a stored vm.keepDeletedDisks is accepted, and has no effect', async () => {
    const objects = await renderChart(cluster, { vm: { ...ENABLED, keepDeletedDisks: false } });
    const wanted = await renderChart(cluster, { vm: ENABLED });
    // The name of a Job has a hash of the values.
    const namesOf = (rendered: object) => Object.keys(rendered).filter((name) => !name.startsWith('Job/'));
    expect(namesOf(objects)).toEqual(namesOf(wanted));
    expect(objects['Deployment/holdfast'].spec.template.spec).toEqual(wanted['Deployment/holdfast'].spec.template.spec);
  });

  test('vm.enabled equals --vms, and creates no member account', async () => {
    const { 'Namespace/holdfast-system': _, ...wanted } = await renderInstall('--vms', '--job-hooks', ...IMAGE_FLAGS);
    const objects = await renderChart(cluster, {
      vm: ENABLED,
      agonesSdk: { enabled: true },
      hooks: { providers: ['job'] },
    });
    expect(objects).toMatchObject(wanted);
    expect(objects[DAEMON_SET].spec.template.spec.containers[0].args).toEqual(['node', '--accelerator', 'kvm']);
    expect(Object.keys(objects).join()).not.toMatch(/(?<!release-)member/);
  });

  test('vm.member equals --vm-member, and has no controller, CRD or Temporal', async () => {
    const settings = {
      accelerator: 'tcg',
      nodeSelector: { vms: 'true' },
      imagePullSecrets: [{ name: 'login' }],
      kubeletDirectory: '/data/kubelet/',
    };
    const flags = [
      '--vm-accelerator=tcg',
      '--vm-node-selector=vms=true',
      '--vm-pull-secrets=login',
      '--vm-kubelet-directory=/data/kubelet/',
    ];
    const ignored = { image: {}, deleteProtection: true };
    const objects = await renderChart(cluster, { ...ignored, vm: { member: true, ...IMAGE_VALUES, ...settings } });
    const wanted = await renderInstall('--vm-member', ...IMAGE_FLAGS, ...flags);
    expect(objects).toMatchObject(wanted);
    expect(objects[DAEMON_SET]).toEqual(wanted[DAEMON_SET]);
    expect(Object.keys(objects).sort()).toEqual(Object.keys(wanted).sort());
    expect(Object.keys(objects).join()).not.toMatch(/Deployment|CustomResourceDefinition|temporal/);
    expect(objects[DAEMON_SET].spec.template.spec.volumes[0].hostPath.path).toBe('/data/kubelet/device-plugins');
  });

  test('the DaemonSet takes a digest, the default tag and empty tolerations', async () => {
    const digest = `sha256:${'a'.repeat(64)}`;
    const images = { agentImage: { repository: 'agent' }, runtimeImage: { repository: 'qemu', digest } };
    const objects = await renderChart(cluster, { vm: { enabled: true, ...images, tolerations: [] } });
    expect(objects[DAEMON_SET].spec.template.spec).toMatchObject({
      containers: [{ name: 'agent', image: `agent:${readVersion()}` }],
      initContainers: [
        { name: 'prepare', image: `agent:${readVersion()}` },
        { name: 'vm', image: `qemu@${digest}` },
      ],
      tolerations: [],
    });
  });

  test("vm.controller has the controller's flags and defaults", async () => {
    const defaults = SETTINGS.filter(({ flag }) => flag.startsWith('--vm-'));
    const args = (await controllerArgs({})).filter((arg) => arg.startsWith('--vm'));
    expect(args.sort()).toEqual(['--vms', ...defaults.map(({ flag, fallback }) => `${flag}=${fallback}`)].sort());
    expect(await controllerArgs({ cpuOvercommit: 1.5, podAnnotations: [] })).toEqual(
      expect.arrayContaining(['--vm-cpu-overcommit=1.5', '--vm-pod-annotations=']),
    );
  });

  test.each<[message: string, values: object, flags?: string[]]>([
    ['vm.agentImage.repository is required', { vm: { enabled: true } }],
    ['vm.runtimeImage.repository is required', { vm: { ...ENABLED, runtimeImage: {} } }],
    ['/vm/accelerator', { vm: { accelerator: 'xen' } }],
    ['/vm/controller/cpuOvercommit', { vm: { controller: { cpuOvercommit: 0 } } }],
    ["'enable' not allowed", { vm: { enable: true } }],
    ['vm.enabled needs hookSecrets', { vm: ENABLED, hookSecrets: false }],
    ['install the release in another one', { vm: ENABLED }, [VM_NAMESPACE]],
  ])('the chart fails with: %s', async (message, values, flags = []) => {
    await expect(renderChart(cluster, values, ...flags)).rejects.toThrow(message);
  });

  test.each([
    ['VMs need --vm-agent-image and --vm-runtime-image', ['--vms']],
    ['need --vms or --vm-member', IMAGE_FLAGS],
    ['Expected an image', ['--vm-agent-image=']],
    ['Expected labels', ['--vm-node-selector=pool']],
    ['Expected names', ['--vm-pull-secrets=a,']],
  ])('holdfast install fails with: %s', async (message, flags) => {
    await expect(renderInstall(...flags)).rejects.toThrow(message);
  });
});

describe('a release', () => {
  const upgrade = (chart: string, values: object, ...flags: string[]) =>
    cluster.helm(['upgrade', '--install', 'holdfast', chart, NAMESPACE, '--create-namespace', ...flags], values);
  const controllerCan = (...action: string[]) =>
    cluster.kubectl('auth', 'can-i', ...action, '--as=system:serviceaccount:holdfast-system:holdfast').then(
      () => true,
      () => false,
    );

  test('that has no vm values upgrades with --reuse-values, and can then enable VMs', async () => {
    const previous = join(stack.dir, 'previous-chart');
    cpSync(CHART, previous, { recursive: true });
    const { vm: _, ...values } = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'));
    writeFileSync(join(previous, 'values.yaml'), stringify(values));
    await upgrade(previous, { image: IMAGE });
    await upgrade(CHART, {}, '--reuse-values');
    expect(await controllerCan('patch', 'computenodes')).toBe(false);

    expect(await upgrade(CHART, { vm: ENABLED }, '--reuse-values')).toContain('Wait for the node agents');
    await eventually('the controller has the permissions', () => controllerCan('patch', 'computenodes'));
    expect(await controllerCan('create', 'namespaces')).toBe(false);
    const { spec } = (await renderChart(cluster, { vm: ENABLED }))[DAEMON_SET];
    expect(await cluster.get(DAEMON_SET, VM_NAMESPACE)).toMatchObject({ spec });
    const controller = await cluster.get('deployment/holdfast', NAMESPACE);
    expect(controller.spec.template.spec.containers[0].args).toContain('--vms');
  });

  test('leaves ComputeNodes and what their agents need when it is uninstalled', async () => {
    await cluster.apply(makeComputeNode());
    const kinds = ['clusterrole', 'validatingadmissionpolicy', 'validatingadmissionpolicybinding'];
    const kept = [
      'computenode/database',
      'namespace/holdfast-vm-system',
      ...kinds.map((kind) => `${kind}/holdfast-vm-agent`),
      'validatingadmissionpolicybinding/holdfast-baseline-vms',
      'validatingadmissionpolicybinding/holdfast-vm-protection',
      'validatingadmissionpolicybinding/holdfast-vm-namespace-protection',
    ];
    await cluster.helm(['uninstall', '--no-hooks', 'holdfast', NAMESPACE]);
    expect((await cluster.get('daemonsets', VM_NAMESPACE)).items).toEqual([]);
    const { items } = await cluster.get(...kept);
    expect(items).toHaveLength(kept.length);
    for (const { metadata } of items) expect(metadata.deletionTimestamp).toBeUndefined();
  });

  test('for a member cluster yields a working kubeconfig with the commands of the installation guide', async () => {
    expect(await upgrade(CHART, { vm: { member: true, ...IMAGE_VALUES } })).toContain('has no controller');
    const guide = readFileSync(join(ROOT, 'docs/installing-vms.md'), 'utf8');
    const commands = /^MEMBER=[^\n]*\n(.*?)```/ms.exec(guide)?.[1];
    await cluster.exec('sh', ['-euc', `MEMBER=devstack CONTROLLER=devstack\n${commands}`]);

    const { namespace, name, key } = (await cluster.get('computecluster/east')).spec.kubeconfigSecretRef;
    const { data } = await cluster.get('secret', name, `--namespace=${namespace}`);
    const kubeconfig = join(stack.dir, 'member-kubeconfig');
    writeFileSync(kubeconfig, sanitizeKubeconfig(Buffer.from(data[key], 'base64')));
    const member = (...args: string[]) => cluster.kubectl(`--kubeconfig=${kubeconfig}`, '--namespace=team', ...args);
    const bind = (role: string) =>
      member('create', 'rolebinding', role, `--clusterrole=${role}`, '--serviceaccount=team:holdfast-vm-agent');
    await member('create', 'namespace', 'team');
    expect(await bind('holdfast-vm-agent')).toContain('created');
    await expect(bind('cluster-admin')).rejects.toThrow('forbidden');
    await expect(member('get', 'secrets')).rejects.toThrow('forbidden');
  });
});
