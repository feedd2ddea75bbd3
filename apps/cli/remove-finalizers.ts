/** `holdfast remove-finalizers`: the way out while no controller does that. The chart runs it after an uninstall. */

import { type Command, Option } from 'commander';
import { DISK_FINALIZER } from '../../core/compute-node/names.ts';
import { setFinalizer } from '../../core/deletion/finalizer.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { BACKUP_FINALIZER } from '../../core/restic/names.ts';
import { fieldsOf } from '../../core/util/plain-json.ts';
import { BACKUP_ON_STOP, PLAYERS_LEASE, SERVERS_FINALIZER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import {
  computeDisks,
  computeNodeBackups,
  FINALIZED_TYPES,
  leases,
  pods,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { argsOf, listAll } from '../client/doctor/resources.ts';
import { readConfiguration } from '../client/doctor/webhook.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption } from './options.ts';

type Flags = NamespaceFlags & { allNamespaces?: boolean; ifUninstalled?: boolean };

export function addRemoveFinalizersCommand(program: Command): void {
  const command = program
    .command('remove-finalizers')
    .description(
      "Removes Holdfast's finalizer from game workloads, PlayerGuards, HookTemplates, ComputeDisks, the pods of backupOnStop and the backups of claims, for when no controller does. Those that are deleted then go without waiting for players or a backup, and no disk is erased. --namespace takes several, separated by commas.",
    )
    .option('-A, --all-namespaces', 'in all namespaces')
    .addOption(
      new Option(
        '--if-uninstalled',
        "do nothing while the chart's webhooks exist; otherwise also delete the player counts",
      ).hideHelp(),
    );
  addNamespaceOption(addClusterOptions(command)).action((flags: Flags) =>
    withCluster(flags, async (client, namespaces) => {
      const webhooks = flags.ifUninstalled && (await readConfiguration({ client }));
      if (webhooks && !isTerminating(webhooks))
        return void process.stdout.write('Holdfast is installed: its finalizers stay.\n');
      const scopes = flags.allNamespaces ? [undefined] : namespaces.split(',');
      for (const each of scopes) await removeIn(client, each);
      if (flags.ifUninstalled) for (const each of scopes) await deletePlayerCounts(client, each);
    }),
  );
}

interface Finalized {
  type: ResourceType;
  finalizer: string;
  labelSelector?: string;
}

const FINALIZED: Finalized[] = [
  ...FINALIZED_TYPES.map((type) => ({ type, finalizer: SERVERS_FINALIZER })),
  { type: computeDisks, finalizer: DISK_FINALIZER },
  { type: pods, finalizer: BACKUP_ON_STOP, labelSelector: BACKUP_ON_STOP },
  { type: computeNodeBackups, finalizer: BACKUP_FINALIZER },
];

/** The finalizer of a VM's backup stays, because only a controller can delete its claim. */
const isOfVm = (object: KubernetesObject): boolean => fieldsOf(fieldsOf(object).spec).computeNode !== undefined;

async function removeIn(client: KubernetesClient, namespace: string | undefined): Promise<void> {
  for (const { type, finalizer, labelSelector } of FINALIZED) {
    for (const listed of await listAll(client, type, namespace, labelSelector)) {
      if (!listed.metadata.finalizers?.includes(finalizer) || isOfVm(listed)) continue;
      await retryOnConflict(async () => {
        const object = await findObject(client, type, listed.metadata);
        const patch = object && mergePatch(object.metadata, setFinalizer(object, false, finalizer));
        if (patch) await client.patch(type, listed.metadata, patch);
      });
      process.stdout.write(`Removed the finalizer of ${argsOf(listed)}\n`);
    }
  }
}

async function deletePlayerCounts(client: KubernetesClient, namespace: string | undefined): Promise<void> {
  const { items } = await client.list(leases, { namespace, fieldSelector: `metadata.name=${PLAYERS_LEASE}` });
  for (const { metadata } of items)
    await client.delete(leases, metadata).catch((error: unknown) => {
      if (!isApiError(error, 'notFound')) throw error;
    });
}
