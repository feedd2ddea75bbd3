/** A running Argo CD, set up as docs/guides/argo-cd.md says. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { aroundAll, beforeEach } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { startArgoCd, writeKubeconfig } from '../../../tools/devstack/gitops/argo-cd.ts';
import { startGitServer } from '../../../tools/devstack/gitops/git-server.ts';
import { entryOf } from '../../../tools/devstack/operator.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { renderChart } from '../install/render-chart.ts';
import type { ArgoCdFixture } from './application.ts';

export const COMPONENTS = ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;

export const readDoc = (path: string): string => readFileSync(join(ROOT, 'docs', path), 'utf8');

/** The objects in the guide's first YAML block that has this kind. */
export function readGuideObjects(kind: string) {
  const blocks = [...readDoc('guides/argo-cd.md').matchAll(/```yaml\n(.*?)```/gs)].map(([, yaml = '']) => yaml);
  const block = blocks.find((yaml) => yaml.includes(`\nkind: ${kind}\n`)) ?? '';
  return parseAllDocuments(block).map((document) => document.toJS());
}

export const WATCHER = 'holdfast-argocd-watcher';

/** Installs the watcher as for a cluster without Holdfast, and runs its command with its ServiceAccount. */
export async function startWatcher(stack: Devstack): Promise<void> {
  const commands = commandsFor(stack.env);
  const flags = ['--namespace=argocd', '--show-only=templates/argocd-watcher.yaml'];
  const objects = await renderChart(commands, { argoCd: { namespace: 'argocd' } }, ...flags);
  await commands.apply({ apiVersion: 'v1', kind: 'List', items: Object.values(objects) });
  const { args } = objects[`Deployment/${WATCHER}`].spec.template.spec.containers[0];
  await stack.startProcess({
    name: 'argocd-watcher',
    command: process.execPath,
    args: ['--', entryOf(ROOT), ...args],
    env: { KUBECONFIG: await writeKubeconfig(stack, join(stack.dir, 'watcher.kubeconfig'), WATCHER) },
    isReady: async () => true,
  });
}

/** Call in a `describe` block, after whatever starts the stack. `config` adds to `argocd-cm`. */
export function useArgoCd(cluster: { stack: Devstack }, config: Record<string, string> = {}): ArgoCdFixture {
  const fixture = {} as ArgoCdFixture;
  aroundAll(async (runSuite) => {
    const { stack } = cluster;
    const [, actionPolicy] = /`(p, role:ops, .*?)`/.exec(readDoc('guides/argo-cd.md')) ?? [];
    const policies = [
      actionPolicy?.replace('shop/*', '*/*'),
      ...['get', 'sync'].map((verb) => `p, role:ops, applications, ${verb}, */*, allow`),
    ];
    const { data } = parse(await commandsFor(stack.env).holdfast('argocd-config'));
    const git = await startGitServer(join(stack.dir, 'git'));
    const { url, close } = await startArgoCd(stack, {
      config: { ...data, ...config },
      rbac: { 'policy.default': 'role:ops', 'policy.csv': policies.join('\n') },
    });
    Object.assign(fixture, { stack, git, url });
    await runSuite().finally(async () => {
      git.close();
      const servers = stack.running().filter(({ name }) => name.startsWith('argocd'));
      await Promise.all(servers.map((server) => server.kill()));
      await close();
    });
  });
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      const columns = 'NAME:.metadata.name,SYNC:.status.sync.status,HEALTH:.status.health.status';
      const output = `--output=custom-columns=${columns},OPERATION:.status.operationState.message,DRIFT:.status.resources[?(@.status=="OutOfSync")].name,CONDITIONS:.status.conditions[*].message`;
      console.log(await commandsFor(cluster.stack.env).kubectl('get', 'applications', '--namespace=argocd', output));
      console.log(
        cluster.stack
          .running()
          .find(({ name }) => name === 'argocd-watcher')
          ?.tail(),
      );
    }),
  );
  return fixture;
}
