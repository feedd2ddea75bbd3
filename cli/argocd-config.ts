/** `holdfast argocd-config`: prints Argo CD's health checks and actions for Holdfast's kinds. */
import { type Command, InvalidArgumentError } from 'commander';
import { toYaml } from '../client/yaml.ts';
import { argoCdConfig } from '../manifests/argocd/config.ts';

const DEFAULT_USER = 'system:serviceaccount:argocd:argocd-server';

const HELP = `
Needs no cluster. Argo CD must be 2.13 or newer.

Examples:
  holdfast argocd-config > patch.yaml
  kubectl patch configmap argocd-cm -n argocd --patch-file patch.yaml`;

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
