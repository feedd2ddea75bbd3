/** Checks the metric names, condition reasons, workflow names and commands in the docs against the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { buildProgram } from '../../../apps/cli/command.ts';
import { READY_REASONS } from '../../../core/reasons.ts';
import { CLUSTER_IDENTITY_WORKFLOW_ID } from '../../../workflows/cluster-identity/start.ts';
import { SEARCH_ATTRIBUTES } from '../../../workflows/search-attributes.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const UPGRADING = read('docs/upgrading.md');
const CONDITIONS = read('docs/reference/conditions.md');

interface AlertRules {
  groups: { rules: { alert: string; expr: string }[] }[];
}
const rules = parse(read('deploy/chart/alerts.yaml')) as AlertRules;

/** The flags of a command and of its subcommands. */
const flagsOf = ({ options, commands }: Command): unknown[] => [
  ...options.map(({ long }) => long),
  ...commands.flatMap(flagsOf),
];

test('alerts use only documented metrics and valid Ready reasons', () => {
  const expressions = rules.groups.flatMap((group) => group.rules).map(({ expr }) => expr);
  expect(expressions.length).toBeGreaterThan(5);
  const metrics = new Set(expressions.flatMap((text) => text.match(/\bholdfast_\w+/g) ?? []));
  const page = read('docs/reference/metrics.md');
  expect([...metrics].filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
  const reasons = expressions.flatMap((text) => /reason=~?"([^"]*)"/.exec(text)?.[1]?.split('|') ?? []);
  expect(reasons.length).toBeGreaterThan(5);
  expect(reasons.filter((reason) => !(reason in READY_REASONS))).toEqual([]);
});

test('the conditions reference lists every Ready reason', () => {
  // One is only an event, and the other only a reason of Degraded.
  const NEVER_IN_READY = ['HotPatchRestarted', 'NodeFailing'];
  const missing = Object.keys(READY_REASONS).filter((reason) => !CONDITIONS.includes(`| \`${reason}\``));
  expect(missing.filter((reason) => !NEVER_IN_READY.includes(reason))).toEqual([]);
});

test('documented search attributes and workflow names match the code', () => {
  for (const { name, type } of SEARCH_ATTRIBUTES) {
    const listed = new RegExp(`\`${name}\`[^()]*\\(${type}\\)`);
    expect(read('docs/installing.md')).toMatch(listed);
  }
  const terminated = read('docs/guides/operating.md').match(/(?<=temporal workflow terminate -w )[^\s`]+/g);
  expect(new Set(terminated)).toEqual(new Set([CLUSTER_IDENTITY_WORKFLOW_ID]));
});

test('the downgrade query names every workflow type, except the one that binds the namespace to its cluster', async () => {
  // The entry point of the bundle replaces the global `Error`.
  const original = Error;
  onTestFinished(() => {
    globalThis.Error = original;
  });
  const types = Object.keys(await import('../../../workflows/index.ts')).filter((type) => type !== 'doorbell');
  const listed = /WorkflowType IN \((.*?)\)/.exec(UPGRADING)?.[1]?.match(/\w+/g);
  expect(listed?.toSorted()).toEqual(types.toSorted());
});

const PAGES = [
  ...['README.md', 'CONTRIBUTING.md'],
  ...['docs', 'examples'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md'))
      .map((name) => `${folder}/${name}`),
  ),
];

/** Finds each `holdfast <command>` with its flags, up to the end of the line or code span. */
const findInvocations = (page: string) =>
  [...page.matchAll(/(?:^|`|npm run -s )holdfast (?:-- )?([a-z][a-z-]*)\b([^`\n|#]*)/gm)].map(
    ([, name = '', rest = '']) => ({
      name,
      flags: rest.match(/(?<=\s)--[a-z][a-z-]*/g) ?? [],
    }),
  );

test.each(PAGES)('%s uses only existing commands and flags', async (path) => {
  const known = new Map((await buildProgram()).commands.map((command) => [command.name(), flagsOf(command)]));
  const invalid = findInvocations(read(path)).filter(
    ({ name, flags }) =>
      !known.has(name) || flags.some((flag) => flag !== '--help' && !known.get(name)?.includes(flag)),
  );
  expect(invalid).toEqual([]);
});

test('the command check finds invocations in the docs', () => {
  expect(PAGES.flatMap((path) => findInvocations(read(path))).length).toBeGreaterThan(50);
});
