/** The finalizers under the chart's roles for a list of namespaces, up to its uninstall. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { hasFinalizer } from '../../../core/deletion/finalizer.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { hookTemplate } from '../admission/fixture.ts';
import { IMAGE } from '../install/render-chart.ts';
import { runSetupPod } from '../install/setup-pod.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';

const SYSTEM = '--namespace=holdfast-system';
const LISTED = ['closing', 'leaving', 'staying'];
/** The chart's own pods find no node, so the test does their work. */
const VALUES = { image: IMAGE, replicas: 0, temporal: { address: '127.0.0.1:7233' }, nodeSelector: { none: 'none' } };

let installation: Installation;
let cluster: Commands;
let controller: ControllerProcess;

const upgrade = (namespaces: string[]) =>
  cluster.helm(['upgrade', '--install', 'holdfast', 'deploy/chart', SYSTEM, '--create-namespace'], {
    ...VALUES,
    namespaces,
  });
const countFinalizers = async (namespace: string): Promise<number> =>
  (await cluster.get('gd,hooktemplates', `--namespace=${namespace}`)).items.filter(hasFinalizer).length;

beforeAll(async () => {
  installation = await Installation.open();
  cluster = commandsFor(installation.stack.env);
  for (const name of LISTED) await cluster.kubectl('create', 'namespace', name);
  await upgrade(LISTED);
  controller = await installation.controller({
    KUBECONFIG: await writeControllerKubeconfig(installation.stack),
    HOLDFAST_NAMESPACES: LISTED.join(),
    HOLDFAST_WEBHOOKS: 'true',
    HOLDFAST_REGISTER_SEARCH_ATTRIBUTES: 'true',
  });
  for (const namespace of LISTED) {
    const workload = gameDeployment('lobby', 'game:1');
    Object.assign(workload.spec, { replicas: 1, preDeleteUpdateStrategy: { hook: { templateName: 'save' } } });
    for (const object of [hookTemplate('save', namespace), workload])
      await commandsFor(installation.stack.env, namespace).apply(object);
    await eventually('both have the finalizer', async () => (await countFinalizers(namespace)) === 2);
    await cluster.kubectl('wait', 'gd/lobby', '--for=condition=Ready', `--namespace=${namespace}`, '--timeout=2m');
  }
});
afterAll(async () => {
  await controller?.kill();
  await installation?.close();
});
beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(controller.tail())));

test('a listed namespace can be deleted, although that takes the Roles of the controller', async () => {
  await cluster.kubectl('delete', 'namespace', 'closing', '--wait=false');
  await expect.poll(() => cluster.kubectl('get', 'namespace/closing', '--ignore-not-found', '--output=yaml')).toBe('');
  expect(await countFinalizers('closing')).toBe(0);
});

test('the upgrade and each deletion name the command for a namespace that leaves the list', async () => {
  const command = 'holdfast remove-finalizers -n leaving';
  const notes = await upgrade(['staying']);
  expect(notes.match(/holdfast remove-finalizers.*/g)).toEqual([command]);
  const remove = () =>
    cluster.kubectl('delete', 'gd/lobby', '-n', 'leaving', '--dry-run=server', '--warnings-as-errors');
  await expect.poll(() => remove().catch(String)).toContain(command);
  await cluster.holdfast(...command.split(' ').slice(1));
  expect([await countFinalizers('leaving'), await countFinalizers('staying')]).toEqual([0, 2]);
});

test('Helm cannot adopt a workload whose deletion still waits, but a person can edit it', async () => {
  await cluster.kubectl('delete', 'gd/lobby', '--namespace=staying', '--wait=false');
  const { apiVersion, kind } = await cluster.get('gd/lobby', '--namespace=staying');
  const applyAs = (manager: string) =>
    cluster.exec('kubectl', ['apply', '--server-side', `--field-manager=${manager}`, '--namespace=staying', '-f-'], {
      apiVersion,
      kind,
      metadata: { name: 'lobby' },
    });
  await expect(applyAs('helm')).rejects.toThrow('still being deleted');
  expect(await applyAs('person')).toContain('applied');
});

test("the hook does nothing until the uninstall, and then removes the finalizers beside a controller that hasn't stopped", async () => {
  await cluster.holdfast('remove-finalizers', '--if-uninstalled', '-A').then((text) => expect(text).toContain('stay'));
  await cluster.kubectl('create', 'namespace', 'gone');
  await upgrade(['staying', 'gone']);
  await cluster.kubectl('delete', 'namespace', 'gone');
  for (const name of ['holdfast-players', 'other'])
    await cluster.apply({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { namespace: 'staying', name },
    });
  const uninstalled = cluster.helm(['uninstall', 'holdfast', SYSTEM]);
  const job = await eventually('the Job exists', async () => (await cluster.get('jobs', SYSTEM)).items[0]);
  await runSetupPod(installation.stack, 'holdfast-system', job.spec.template.spec);
  expect(await countFinalizers('staying')).toBe(0);
  expect((await cluster.kubectl('get', 'leases', '--namespace=staying', '-o=name')).trim()).toMatch(/^\S+\/other$/);
  const pod = await eventually('its pod exists', async () => {
    return (await cluster.get('pods', SYSTEM, `--selector=job-name=${job.metadata.name}`)).items[0];
  });
  const patch = '--patch={"status":{"phase":"Succeeded"}}';
  await cluster.kubectl('patch', 'pod', pod.metadata.name, SYSTEM, '--subresource=status', patch);
  await uninstalled;
  expect(await cluster.kubectl('get', 'roles,rolebindings,clusterroles,serviceaccounts', '-A')).not.toContain(
    'uninstall',
  );
  await cluster.kubectl('delete', 'gd,hooktemplates', '--all', '--namespace=staying');
  await expect.poll(async () => (await cluster.get('pods', '--namespace=staying')).items).toEqual([]);
});
