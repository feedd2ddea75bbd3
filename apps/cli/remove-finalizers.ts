/** `holdfast remove-finalizers`: the way out while no controller does that. The chart runs it after an uninstall. */
import { type Command, Option } from 'commander';
import { DISK_FINALIZER } from '../../core/compute-node/names.ts';
import { setFinalizer } from '../../core/deletion/finalizer.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { PLAYERS_LEASE, SERVERS_FINALIZER } from '../../crds/api.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeDisks, FINALIZED_TYPES, leases } from '../../kubernetes/resource-types.ts';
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
      "Removes Holdfast's finalizer from game workloads, PlayerGuards, HookTemplates and ComputeDisks, for when no controller does. Those that are deleted then go without waiting for players, and no disk is erased. --namespace takes several, separated by commas.",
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

async function removeIn(client: KubernetesClient, namespace: string | undefined): Promise<void> {
  for (const type of [...FINALIZED_TYPES, computeDisks]) {
    const finalizer = type === computeDisks ? DISK_FINALIZER : SERVERS_FINALIZER;
    for (const listed of await listAll(client, type, namespace)) {
      if (!listed.metadata.finalizers?.includes(finalizer)) continue;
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
