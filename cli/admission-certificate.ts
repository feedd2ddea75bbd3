/** `holdfast admission-certificate`: the Job that the chart runs under Argo CD and `helm template`. */
import type { Command } from 'commander';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption } from './options.ts';

export function addAdmissionCertificateCommand(program: Command): void {
  const command = program
    .command('admission-certificate', { hidden: true })
    .description(
      "Stores the admission server's first certificate, and makes the webhooks trust it. The chart runs this.",
    )
    .argument('<secret>', 'the Secret to create, unless it exists')
    .argument('<dir>', 'a directory with ca.crt, tls.crt and tls.key')
    .argument('<job>', "this Job's name, which the webhook configuration must have in an annotation");
  addNamespaceOption(addClusterOptions(command)).action(
    async (name: string, dir: string, job: string, flags: NamespaceFlags) => {
      const { keepCertificate } = await import('../workers/admission/keep-certificate.ts');
      await withCluster(flags, (client, namespace) => keepCertificate(client, { namespace, name }, dir, job));
      process.stdout.write(`The webhooks trust the certificate in secret/${name}.\n`);
    },
  );
}
