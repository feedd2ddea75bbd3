/** A devstack that behaves like a managed cluster: nodes come and go, and volumes follow their pods. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createIfAbsent } from '../devstack/api.ts';
import { readCredentials, renderKubeconfig } from '../devstack/credentials.ts';
import type { Devstack } from '../devstack/stack.ts';
import { type Commands, commandsFor } from '../test/support/commands.ts';
import { readVmAuthorRole } from './manifests.ts';

const STORAGE_CLASS = 'network';
/** Each backup takes one, and none is reused. */
const VOLUMES = 100;
const DEFAULT_CLASS = 'storageclass.kubernetes.io/is-default-class';

export interface Cluster {
  stack: Devstack;
  /** Installs Holdfast, and looks after the nodes. */
  admin: Commands;
  /** Runs the workloads, with roles in the namespace `default` only. */
  developer: Commands;
}

/** The developer has no role until `grantRoles`, because the chart brings some of them. */
export async function prepareCluster(stack: Devstack): Promise<Cluster> {
  const admin = commandsFor(stack.env);
  await addNetworkStorage(stack, admin);
  await admin.kubectl('create', 'serviceaccount', 'developer');
  const token = (await admin.kubectl('create', 'token', 'developer', '--duration=24h')).trim();
  const { server, caFile } = readCredentials(stack.dir, stack.ports.apiserver, 'localhost');
  const kubeconfig = join(stack.dir, 'developer.kubeconfig');
  writeFileSync(kubeconfig, renderKubeconfig(server, caFile, token), { mode: 0o600 });
  return { stack, admin, developer: commandsFor({ ...stack.env, KUBECONFIG: kubeconfig }) };
}

export async function grantRoles({ admin }: Cluster): Promise<void> {
  await admin.kubectl('create', 'role', 'routes', '--verb=*', '--resource=httproutes');
  await admin.apply({ apiVersion: 'v1', kind: 'List', items: readVmAuthorRole() });
  const roles = { admin: 'clusterrole', 'holdfast-hook-author': 'clusterrole', routes: 'role', 'vm-author': 'role' };
  for (const [role, kind] of Object.entries(roles))
    await admin.kubectl('create', 'rolebinding', role, `--${kind}=${role}`, '--serviceaccount=default:developer');
}

/** All real nodes see the stack's folder, so a volume there can be mounted anywhere. */
async function addNetworkStorage({ api, dir }: Devstack, admin: Commands): Promise<void> {
  await admin.kubectl('annotate', 'storageclass', '--all', `${DEFAULT_CLASS}-`);
  await createIfAbsent(api, '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: STORAGE_CLASS, annotations: { [DEFAULT_CLASS]: 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const matchExpressions = [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }];
  for (let number = 1; number <= VOLUMES; number++) {
    const path = join(dir, 'network-volumes', String(number));
    mkdirSync(path, { recursive: true });
    await createIfAbsent(api, '/api/v1/persistentvolumes', {
      metadata: { name: `${STORAGE_CLASS}-${number}` },
      spec: {
        storageClassName: STORAGE_CLASS,
        capacity: { storage: '100Gi' },
        accessModes: ['ReadWriteOnce'],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  }
}
