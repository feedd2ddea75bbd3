/** Escaping changes no byte of what the HookTemplates of the examples and the manual send. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkProvider } from '../../../core/hooks/provider-validation.ts';
import { templateRenderer } from '../../../core/hooks/template.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import { ROOT, readExamples } from '../examples/read-examples.ts';
import { findManifests } from './guide-manifests.ts';

const TAG = /\{\{ *args\.(\S+?) *\}\}/g;
const BUILT_INS: Record<string, string> = {
  PodIP: '10.244.1.7',
  PodName: 'lobby-x7k2p',
  WorkloadNamespace: 'games',
  CanaryRevision: 'lobby-fwd5hc',
  CanaryPods: 'lobby-x7k2p',
  Window: '95s',
  From: '1798761505',
  Now: '1798761600',
  StageName: 'eu-west',
  Replicas: '2',
  SecondsLeft: '600',
  TimeLeft: '10 minutes',
};

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const pages = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => ({ source: `docs/${name}`, text: read(`docs/${name}`) }))
  .filter(({ text }) => text.includes('kind: HookTemplate'))
  .map((page) => ({ ...page, objects: findManifests(page.text).flat() }));
const examples = readExamples().map(({ folder, files, objects }) => ({
  source: `examples/${folder}`,
  text: files.map(read).join('\n'),
  objects,
}));
const templates = [...pages, ...examples].flatMap(({ objects, ...rest }) =>
  objects.filter(({ kind }) => kind === 'HookTemplate').map((object) => ({ ...rest, ...(object as HookTemplate) })),
);

/** The defaults, and what the workloads of the same page or folder pass. */
function listValues(text: string, name: string): string[] {
  const given = text.matchAll(new RegExp(`name: ${name}(?:,|\\n) +value: "?([^"}\\n]*?)"? *[}\\n]`, 'g'));
  return name in BUILT_INS ? [BUILT_INS[name]!] : [...given].map(([, value = '']) => value);
}

test('finds the templates of both', () => {
  expect(templates.map(({ source }) => source)).toEqual(
    expect.arrayContaining(['docs/reference/hook-providers.md', 'examples/ranked']),
  );
});

test.each(templates)('$source: $metadata.name', ({ text, spec }) => {
  const tags = [...JSON.stringify(spec.metrics).matchAll(TAG)].map(([, name = '']) => name);
  const values = new Map(tags.map((name) => [name, listValues(text, name)]));
  expect(tags.filter((name) => values.get(name)?.length === 0)).toEqual([]);
  const rounds = Math.max(1, ...[...values.values()].map(({ length }) => length));
  for (let round = 0; round < rounds; round += 1) {
    const args = new Map([...values].map(([name, all]) => [name, all[round % all.length]!]));
    let compared = 0;
    for (const metric of spec.metrics) {
      // Validation visits each field that may have arguments, with its syntax.
      checkProvider(metric, 'provider', (path, message) => expect.fail(`${path}: ${message}`), {
        fill(_path, field, syntax) {
          const plain = field.replace(TAG, (_tag, name: string) => args.get(name)!);
          expect(templateRenderer(args)(field, syntax)).toBe(plain);
          compared += field.match(TAG)?.length ?? 0;
          return plain;
        },
      });
    }
    expect(compared).toBe(tags.length);
  }
});
