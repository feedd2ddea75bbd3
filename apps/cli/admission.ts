import type { Command } from 'commander';
import { ADMISSION_PROCESS_SETTINGS, type Flags, readAdmissionProcessConfig } from '../../workers/config.ts';
import { Shutdown } from '../../workers/shutdown.ts';
import { addClusterOptions } from './options.ts';
import { addSettingOptions, toKebabCaseFlags, waitForStopSignal } from './server-process.ts';

/** `holdfast admission`: serves the admission webhooks without a controller. */
export function addAdmissionCommand(program: Command): void {
  const command = program
    .command('admission')
    .description('Serves the admission webhooks, which make drains wait for hooks. Needs no connection to Temporal.');
  addClusterOptions(command).option(
    '--temporal-namespace <name>',
    "the controllers' Temporal namespace, for the commands that a refusal suggests (env: TEMPORAL_NAMESPACE)",
  );
  addSettingOptions(command, ADMISSION_PROCESS_SETTINGS);
  command.action((options: Flags) => runAdmission(toKebabCaseFlags(options)));
}

async function runAdmission(flags: Flags): Promise<void> {
  const config = readAdmissionProcessConfig(flags, process.env);
  const stopped = waitForStopSignal();
  const [{ createLog }, { startAdmissionProcess }] = await Promise.all([
    import('../../workers/log.ts'),
    import('../../workers/admission/process.ts'),
  ]);
  const log = createLog(config.logLevel, { identity: config.identity });
  const shutdown = new Shutdown();
  try {
    await startAdmissionProcess(config, log, shutdown);
    log.info({ why: await stopped }, 'holdfast admission is stopping');
  } finally {
    await shutdown.run();
  }
}
