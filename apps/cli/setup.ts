import type { Command } from 'commander';
import { formatErrorLine } from '../../core/errors.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption } from './options.ts';

interface SetupFlags extends NamespaceFlags {
  temporalCertificates?: boolean;
  admissionCertificate?: string;
}

/** `holdfast setup`: the Job that the chart runs under Argo CD and `helm template`, in place of `lookup`. */
export function addSetupCommand(program: Command): void {
  const command = program
    .command('setup', { hidden: true })
    .description("Creates the certificates that the chart's pods need to start. The chart runs this.")
    .option('--temporal-certificates', "create the certificates of the chart's Temporal, unless they exist")
    .option(
      '--admission-certificate <job>',
      "create the admission server's certificate unless it exists, and make the webhooks that name this Job trust it",
    );
  addNamespaceOption(addClusterOptions(command)).action((flags: SetupFlags) =>
    withCluster(flags, async (client, namespace) => {
      const { keepCertificates } = await import('../../workers/temporal/built-in/certificates.ts');
      if (flags.temporalCertificates) await keepCertificates(client, namespace, Date.now());
      if (flags.admissionCertificate === undefined) return;
      const { KEPT_SECRET, keepCertificate } = await import('../../workers/admission/keep-certificate.ts');
      await keepCertificate(client, { namespace, name: KEPT_SECRET }, flags.admissionCertificate);
    }),
  );
}

/** `holdfast end-job`: the second container of the chart's Jobs. It never fails, because that would fail the Job. */
export function addEndJobCommand(program: Command): void {
  const command = program
    .command('end-job', { hidden: true })
    .description("Ends the pod's Job as this container ends, even beside an injected one. The chart runs this.")
    .argument('<pod>', 'the pod in which this command runs')
    .argument('<container>', "the container that does the Job's work");
  addNamespaceOption(addClusterOptions(command)).action((name: string, container: string, flags: NamespaceFlags) =>
    withCluster(flags, async (client, namespace) => {
      const { endJob } = await import('../../workers/end-job.ts');
      await endJob(client, { namespace, name }, container);
    }).catch((error: unknown) => {
      process.stderr.write(`Could not check the pod for injected containers: ${formatErrorLine(error)}\n`);
    }),
  );
}
