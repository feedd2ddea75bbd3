/** The tools of a developer who is no administrator, on a stack with real nodes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCredentials, renderKubeconfig } from '../../tools/devstack/credentials.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from './commands.ts';

/** `namespace` is the default of the kubeconfig. Manifests are applied as they are written. */
export function commandsWithToken(stack: Devstack, token: string, namespace = 'default', user = namespace): Commands {
  const { server, caFile } = readCredentials(stack.dir, stack.ports.apiserver, 'localhost');
  const kubeconfig = join(stack.dir, `${user}.kubeconfig`);
  writeFileSync(kubeconfig, renderKubeconfig(server, caFile, token, namespace), { mode: 0o600 });
  // With a second argument, a route's reference to the Gateway in `default` would be rewritten.
  return { ...commandsFor({ ...stack.env, KUBECONFIG: kubeconfig }), namespace };
}

/** Writes a chart whose objects are its value `items`, and returns `folder`. */
export function writeItemsChart(folder: string, name: string): string {
  mkdirSync(join(folder, 'templates'), { recursive: true });
  writeFileSync(join(folder, 'Chart.yaml'), `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`);
  writeFileSync(join(folder, 'templates', 'all.yaml'), '{{ range .Values.items }}\n---\n{{ toYaml . }}\n{{ end }}\n');
  return folder;
}
