/** Loads the README and manifests of each folder in examples/. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { GAME_DEPLOYMENT, GAME_STATEFUL_SET, HOOK_TEMPLATE } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';

/** The repository root, where README commands run. */
export const ROOT = join(import.meta.dirname, '..', '..', '..');

/** Of the kinds used in the examples, only Secret and ConfigMap have no spec. */
type WithSpec = KubernetesObject & { spec?: object };

export interface Example {
  folder: string;
  /** Manifest paths, relative to the repository root. */
  files: string[];
  readme: string;
  objects: WithSpec[];
  workloads: GameWorkload[];
  /** Keyed by name, as the planner expects. */
  hookTemplates: Record<string, HookTemplate>;
}

/** Returns the examples sorted by folder name. */
export function readExamples(): Example[] {
  return readdirSync(join(ROOT, 'examples'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .sort()
    .map(readExample);
}

function readExample(folder: string): Example {
  const path = join(ROOT, 'examples', folder);
  // A Helm chart has no plain manifests. test/integration/release/vm-pool.full.test.ts installs it.
  const isChart = existsSync(join(path, 'Chart.yaml'));
  const names = isChart ? [] : readdirSync(path).filter((name) => name.endsWith('.yaml'));
  const objects = names.flatMap((name) => parseManifests(readFileSync(join(path, name), 'utf8')));
  const templates = objects.filter((object): object is HookTemplate & WithSpec => object.kind === HOOK_TEMPLATE.kind);
  return {
    folder,
    files: names.map((name) => `examples/${folder}/${name}`),
    readme: readFileSync(join(path, 'README.md'), 'utf8'),
    objects,
    workloads: objects.filter(isWorkload),
    hookTemplates: Object.fromEntries(templates.map((template) => [template.metadata.name, template])),
  };
}

const parseManifests = (text: string) => parseAllDocuments(text).map((document) => document.toJS() as WithSpec);

const isWorkload = (object: WithSpec): object is GameWorkload =>
  object.kind === GAME_DEPLOYMENT.kind || object.kind === GAME_STATEFUL_SET.kind;

/** Returns the commands in a page's `sh` code blocks, with continuation lines joined. */
export function commandsOf(page: string): string[] {
  const blocks = [...page.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block = '']) => block);
  return blocks.flatMap((block) => block.replaceAll('\\\n', ' ').trim().split('\n'));
}
