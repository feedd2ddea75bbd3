/** Checks the manual against the code: fields, manifests, links and source paths. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { buildProgram } from '../../../apps/cli/command.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import { KIND_DEFINITIONS } from '../../../crds/definition.ts';
import { type StructuralSchema, toStructural } from '../../../crds/structural.ts';
import { anchorsOf } from './anchors.ts';
import { referencePageOf } from './guide-manifests.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

/** The reference does not list the subfields of these Kubernetes types. */
const OPAQUE = ['selector', 'clusterSelector', 'template', 'volumeClaimTemplates'];

const fieldNames = (schema: StructuralSchema): string[] =>
  Object.entries((schema.items ?? schema.additionalProperties ?? schema).properties ?? {}).flatMap(([name, child]) =>
    OPAQUE.includes(name) ? [name] : [name, ...fieldNames(child)],
  );

/** The inline code spans of a page. */
const namesIn = (page: string) =>
  new Set([...page.replaceAll(/```[\s\S]*?```/g, '').matchAll(/`([^`\n]+)`/g)].map(([, name = '']) => name));

test.each(KIND_DEFINITIONS)('the reference lists every spec field and top-level status field of $kind', (kind) => {
  const page = read(referencePageOf(kind.kind));
  // A page refers to that of a similar kind for the fields that both have.
  const similar = [...page.matchAll(/\]\(([\w-]+\.md)/g)].map(([, name]) => read(`docs/reference/${name}`));
  const names = namesIn([page, ...similar].join('\n'));
  const statusFields = Object.keys((kind.status && toStructural(kind.status).properties) ?? {});
  const fields = [...fieldNames(toStructural(kind.spec)), ...statusFields];
  expect(fields.length).toBeGreaterThan(5);
  expect(fields.filter((field) => !names.has(field))).toEqual([]);
});

test('the reference lists every command with its flags', async () => {
  const sections = read('docs/reference/cli.md').split('\n## ');
  const sectionOf = (name: string) => sections.find((section) => section.startsWith(`${name}\n`)) ?? '';
  const groups = sectionOf('Shared options').split('\nThe ').slice(1);
  const findMissing = (command: Command, name: string): string[] => {
    if (command.commands.length > 0)
      return command.commands.flatMap((each) => findMissing(each, `${name} ${each.name()}`));
    const section = sectionOf(name);
    const text = [section, ...groups.filter((group) => section.includes(group.split(' ')[0]!))].join();
    const flags: string[] = text.match(/--[\w-]+/g) ?? [];
    const missing = command.options.filter(({ hidden, long }) => !hidden && !flags.includes(long!));
    return section === '' ? [name] : missing.map(({ long }) => `${name} ${long}`);
  };
  expect(findMissing(await buildProgram(), 'holdfast')).toEqual([]);
});

const pagesBelow = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}/${name}`);

const TOP_LEVEL = ['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'SECURITY.md'];
const ALL = [...TOP_LEVEL, ...pagesBelow('tools/bench'), ...pagesBelow('docs'), ...pagesBelow('examples')];

test.each(ALL)('the links in %s resolve', (path) => {
  const links = [...read(path).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  const local = links.filter((link) => !/^[a-z]+:/.test(link));
  const broken = local.filter((link) => {
    const [file = '', anchor] = link.split('#');
    const target = file === '' ? path : join(dirname(path), file);
    if (!existsSync(join(ROOT, target))) return true;
    return anchor !== undefined && !anchorsOf(read(target)).includes(anchor);
  });
  expect(broken).toEqual([]);
});

test.each(ALL)('the source paths in %s exist', (page) => {
  const paths = [...namesIn(read(page))].filter((name) =>
    /^(core|workflows|activities|workers|apps(?!\/v1)|crds|deploy|tools|test)\/[\w./-]*$/.test(name),
  );
  expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

// manifests.test.ts sends those of the guides to an API server.
test('the manifests in the reference and the examples match the schemas', () => {
  const pages = [...pagesBelow('docs/reference'), ...pagesBelow('examples')];
  const blocks = pages.flatMap((page) => [
    ...read(page).matchAll(/```yaml\n(apiVersion: (?:tkex|compute)[\s\S]*?)```/g),
  ]);
  const manifests = blocks.flatMap(([, yaml = '']) => parseAllDocuments(yaml).map((document) => document.toJS()));
  expect(manifests.length).toBeGreaterThan(3);
  for (const { kind, spec } of manifests) {
    // Parsing drops unknown fields, so the comparison also finds misspelled ones.
    expect(KIND_DEFINITIONS.find((definition) => definition.kind === kind)?.spec.parse(spec)).toMatchObject(spec);
  }
});

test('the canary annotations in the manual are valid', () => {
  const blocks = ALL.flatMap((page) => [...read(page).matchAll(/```yaml\n(apiVersion: apps\/v1[\s\S]*?)```/g)]);
  const manifests = blocks.flatMap(([, yaml = '']) => parseAllDocuments(yaml).map((document) => document.toJS()));
  const settings = manifests.flatMap((manifest) => readCanarySettings(manifest) ?? []);
  expect(settings.length).toBeGreaterThan(1);
  expect(settings.filter((each) => typeof each === 'string')).toEqual([]);
});

test('an index links to every page', () => {
  const isListed = (page: string) =>
    ['docs/README.md', 'docs/contents.md', 'docs/adr/README.md'].some((index) =>
      read(index).includes(`](${relative(dirname(index), page)})`),
    );
  expect(pagesBelow('docs').filter((page) => !isListed(page))).toEqual(['docs/README.md']);
});

test('the page of concepts names every kind', () => {
  const kinds = KIND_DEFINITIONS.map(({ kind }) => kind);
  expect(kinds.filter((kind) => !read('docs/concepts.md').includes(`\`${kind}\``))).toEqual([]);
});
