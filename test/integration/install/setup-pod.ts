import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';

interface JobPodSpec {
  serviceAccountName: string;
  containers: { args: string[] }[];
}

/** Does what the setup Job's pod would, with its arguments and its ServiceAccount. */
export async function runSetupPod(stack: Devstack, namespace: string, spec: JobPodSpec) {
  const { kubectl, holdfast } = commandsFor(stack.env);
  const dir = mkdtempSync(join(stack.dir, 'setup-'));
  const kubeconfig = join(dir, 'kubeconfig');
  writeFileSync(kubeconfig, readFileSync(stack.kubeconfig));
  const token = (await kubectl('create', 'token', spec.serviceAccountName, `--namespace=${namespace}`)).trim();
  await kubectl('config', 'set-credentials', 'devstack', `--token=${token}`, `--kubeconfig=${kubeconfig}`);
  await holdfast(...spec.containers[0]!.args, `--kubeconfig=${kubeconfig}`);
}
