/** `holdfast argocd-watcher`: makes a newer commit take effect while a sync of Argo CD waits for a rollout. */
import type { Command } from 'commander';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption } from './options.ts';
import { waitForStopSignal } from './server-process.ts';

export function addArgoCdWatcherCommand(program: Command): void {
  const command = program
    .command('argocd-watcher')
    .description(
      "Watches Argo CD's Applications, and ends a sync that waits for a rollout once a commit supersedes it.",
    );
  addNamespaceOption(addClusterOptions(command)).action(runWatcher);
}

async function runWatcher(flags: NamespaceFlags): Promise<void> {
  const stopped = waitForStopSignal();
  const [{ createLog }, { ArgoCdWatcher }] = await Promise.all([
    import('../workers/log.ts'),
    import('../workers/argocd/watcher.ts'),
  ]);
  await withCluster(flags, async (client, namespace) => {
    const log = createLog('info', { namespace });
    const watcher = new ArgoCdWatcher(client, log);
    watcher.start(namespace);
    log.info('holdfast argocd-watcher has started');
    log.info({ why: await stopped }, 'holdfast argocd-watcher is stopping');
    await watcher.stop();
  });
}
