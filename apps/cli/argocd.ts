import { type Command, InvalidArgumentError } from 'commander';
import { argoCdConfig } from '../../deploy/manifests/argocd/config.ts';
import { toYaml } from '../client/yaml.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption } from './options.ts';
import { waitForStopSignal } from './server-process.ts';

/** `holdfast argocd-watcher`: makes a newer commit take effect while a sync of Argo CD waits for a rollout. */
export function addArgoCdWatcherCommand(program: Command): void {
  const command = program
    .command('argocd-watcher')
    .description(
      "Watches Argo CD's Applications, and ends a sync that waits for a rollout once a commit supersedes it.",
    )
    .option('-A, --all-namespaces', 'in all namespaces')
    .option('--only-holdfast', 'ignore syncs that wait only for ordinary Deployments');
  addNamespaceOption(addClusterOptions(command)).action(runWatcher);
}

async function runWatcher(flags: NamespaceFlags & { allNamespaces?: true; onlyHoldfast?: true }): Promise<void> {
  const stopped = waitForStopSignal();
  const [{ createLog }, { ArgoCdWatcher }] = await Promise.all([
    import('../../workers/log.ts'),
    import('../../workers/argocd/watcher.ts'),
  ]);
  await withCluster(flags, async (client, chosen) => {
    const namespace = flags.allNamespaces ? undefined : chosen;
    const log = createLog('info', { namespace: namespace ?? '*' });
    const watcher = new ArgoCdWatcher(client, log, flags.onlyHoldfast);
    watcher.start(namespace);
    log.info('holdfast argocd-watcher has started');
    log.info({ why: await stopped }, 'holdfast argocd-watcher is stopping');
    await watcher.stop();
  });
}

const DEFAULT_USER = 'system:serviceaccount:argocd:argocd-server';

const HELP = `
Needs no cluster. Argo CD must be 2.13 or newer.

Examples:
  holdfast argocd-config > patch.yaml
  kubectl patch configmap argocd-cm -n argocd --patch-file patch.yaml`;

/** `holdfast argocd-config`: prints Argo CD's health checks and actions for Holdfast's kinds. */
export function addArgoCdConfigCommand(program: Command): void {
  program
    .command('argocd-config')
    .description("Prints a patch for Argo CD's ConfigMap argocd-cm, with health checks and actions.")
    .option('--user <name>', "the Kubernetes user that Argo CD's actions run as", parseUser, DEFAULT_USER)
    .addHelpText('after', HELP)
    .action(({ user }: { user: string }) => {
      process.stdout.write(toYaml({ data: argoCdConfig(user) }));
    });
}

function parseUser(name: string): string {
  if (name.trim() === '') throw new InvalidArgumentError(`Expected a user name such as ${DEFAULT_USER}.`);
  return name;
}
