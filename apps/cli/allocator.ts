import type { Command } from 'commander';
import type { Flags } from '../../workers/config.ts';
import { Shutdown } from '../../workers/shutdown.ts';
import { readVersion } from '../../workers/version.ts';
import { ALLOCATOR_SETTINGS, readAllocatorConfig } from '../allocator/config.ts';
import { addClusterOptions, type ClusterFlags } from './options.ts';
import { addSettingOptions, toKebabCaseFlags, waitForStopSignal } from './server-process.ts';

const SERVICE_LAG_MS = 5_000;

/** `holdfast allocator`: hands out the servers of fleets to matchmakers. */
export function addAllocatorCommand(program: Command): void {
  const command = program
    .command('allocator')
    .description("Hands out a fleet's servers to matchmakers, with Agones' protocol over gRPC and REST.");
  addSettingOptions(addClusterOptions(command), ALLOCATOR_SETTINGS);
  command.action(runAllocator);
}

async function runAllocator(options: Flags & ClusterFlags): Promise<void> {
  const { env } = process;
  const config = readAllocatorConfig(toKebabCaseFlags(options), env);
  const stopped = waitForStopSignal();
  const [{ createLog }, { createKubernetesClient }, { createProcessClocks }, { startAllocator }] = await Promise.all([
    import('../../workers/log.ts'),
    import('../../kubernetes/client.ts'),
    import('../../kubernetes/clocks.ts'),
    import('../allocator/process.ts'),
  ]);
  const log = createLog(config.logLevel, {});
  const version = readVersion();
  const { kubeconfig: kubeconfigPath, context } = options;
  const { serverMs: nowMs, onServerTime } = createProcessClocks(log);
  const userAgent = `holdfast-allocator/${version}`;
  const client = createKubernetesClient({ kubeconfigPath, context, env, userAgent, onServerTime });
  const shutdown = new Shutdown();
  shutdown.add(() => client.close());
  try {
    const shutdownDelayMs = env.KUBERNETES_SERVICE_HOST === undefined ? 0 : SERVICE_LAG_MS;
    const { port, healthUrl } = await startAllocator(config, { client, nowMs, log, shutdown, shutdownDelayMs });
    log.info({ port, url: healthUrl, version }, 'holdfast allocator has started');
    log.info({ why: await stopped }, 'holdfast allocator is stopping');
  } finally {
    await shutdown.run();
  }
}
