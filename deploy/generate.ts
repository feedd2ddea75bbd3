/** Writes the generated manifests and chart files. With `--verify`, reports the committed ones that are out of date. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { z } from 'zod';
import { KIND_DEFINITIONS, toCustomResourceDefinition } from '../crds/definition.ts';
import { readVersion } from '../workers/version.ts';
import { SEARCH_ATTRIBUTES } from '../workflows/search-attributes.ts';
import { chartValuesSchema } from './chart-values.ts';
import { deleteProtectionObjects } from './delete-protection.ts';
import { HOOK_KIND_VERBS, RULES, rbacObjects } from './rbac.ts';
import { WRITE_PAUSED_RULES, writePausedObjects } from './write-paused.ts';

function yamlFile(source: string, objects: readonly object[], comment = ''): string {
  const documents = objects.map((object) => stringify(object, { lineWidth: 0, aliasDuplicateObjects: false }));
  return `# Written by \`npm run generate\` from ${source}. Changes belong there.\n${comment}${documents.join('---\n')}`;
}

/** A manifest that an option of `holdfast install` applies. */
function optionalFile(name: string, objects: readonly object[]): string {
  const comment = `# Not applied unless asked for: \`holdfast install --${name}\`, or kubectl apply. Deleting these objects ends it.\n`;
  return yamlFile(`deploy/${name}.ts`, objects, comment);
}

/** Deleting a CRD deletes its workloads and their pods, so neither Helm nor Argo CD may do it. */
const KEEP = { 'helm.sh/resource-policy': 'keep', 'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false' };

const chartCrds = KIND_DEFINITIONS.map(toCustomResourceDefinition).map((crd) => ({
  ...crd,
  metadata: { ...crd.metadata, annotations: KEEP },
}));

const chart = {
  apiVersion: 'v2',
  name: 'holdfast',
  description: 'Kubernetes operator for workloads that lose state when they restart',
  version: readVersion(),
  appVersion: readVersion(),
  // "-0" admits vendor versions such as 1.29.4-eks-036c24b.
  kubeVersion: '>=1.29.0-0',
};

const chartRules = { controller: RULES, writePaused: WRITE_PAUSED_RULES, hookKindVerbs: HOOK_KIND_VERBS };

const FILES: Record<string, string> = {
  'rbac.yaml': yamlFile('deploy/rbac.ts', rbacObjects()),
  'delete-protection.yaml': optionalFile('delete-protection', deleteProtectionObjects()),
  'write-paused.yaml': optionalFile('write-paused', writePausedObjects()),
  'chart/Chart.yaml': yamlFile('deploy/generate.ts', [chart]),
  'chart/values.schema.json': `${JSON.stringify(z.toJSONSchema(chartValuesSchema, { target: 'draft-7' }), null, 2)}\n`,
  'chart/generated/crds.yaml': yamlFile('crds/', chartCrds),
  'chart/generated/rules.yaml': yamlFile('deploy/rbac.ts', [chartRules]),
  'chart/generated/search-attributes.yaml': yamlFile('workflows/search-attributes.ts', [SEARCH_ATTRIBUTES]),
  'chart/generated/delete-protection.yaml': yamlFile('deploy/delete-protection.ts', deleteProtectionObjects()),
};

for (const [name, content] of Object.entries(FILES)) {
  const path = join(import.meta.dirname, name);
  if (!process.argv.includes('--verify')) writeFileSync(path, content);
  else if (!existsSync(path) || readFileSync(path, 'utf8') !== content) {
    process.stderr.write(`deploy/${name} is out of date: run "npm run generate" and commit.\n`);
    process.exitCode = 1;
  }
}
