/** Checks the HookTemplates, expressions and limits in the hook docs against the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { CONDITION_VARIABLES } from '../../../core/hooks/condition.ts';
import { parseExpression } from '../../../core/hooks/expression/parser.ts';
import { LIMITS } from '../../../core/hooks/expression/syntax.ts';
import { validateHookTemplate } from '../../../core/hooks/validation.ts';
import { HOOK_TEMPLATE } from '../../../crds/api.ts';
import { type HookTemplate, hookTemplateDefinition } from '../../../crds/hook-template.ts';

const read = (path: string) => readFileSync(join(import.meta.dirname, '..', '..', '..', 'docs', path), 'utf8');
const HOOK_PAGES = [
  'reference/hooks.md',
  'reference/stopping-a-game.md',
  'reference/hook-providers.md',
  'guides/migrating-from-argo-rollouts.md',
]
  .map(read)
  .join('');
const EXPRESSIONS = read('reference/hooks.md');

const codeBlocks = (page: string, language: string): string[] =>
  [...page.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'))].map(([, text = '']) => text);

const manifests = codeBlocks(HOOK_PAGES, 'yaml').map((text) => parse(text) as HookTemplate);
const templates = manifests.filter(({ kind }) => kind === HOOK_TEMPLATE.kind);

test('the docs contain every recipe', () => {
  expect(templates.map(({ metadata }) => metadata.name)).toEqual([
    ...['no-players', 'drain-players', 'match-over', 'restart-politely', 'save-palworld'],
    ...['error-rate', 'migrate', 'backup', 'datadog-errors', 'new-relic-errors', 'canary-errors'],
  ]);
});

describe.each(templates.map((template) => [template.metadata.name, template] as const))('%s', (_name, { spec }) => {
  test('passes schema and runtime validation', () => {
    expect(hookTemplateDefinition.spec.safeParse(spec).error?.issues ?? []).toEqual([]);
    expect(validateHookTemplate(spec)).toEqual([]);
  });
});

test('workload snippets reference documented templates', () => {
  const referenced = codeBlocks(HOOK_PAGES, 'yaml').flatMap((text) =>
    [...text.matchAll(/templateName: ([\w-]+)/g)].map(([, name]) => name),
  );
  const known = templates.map(({ metadata }) => metadata.name);
  expect(referenced.length).toBeGreaterThan(1);
  expect(referenced.filter((name) => !known.includes(name ?? ''))).toEqual([]);
});

test('the example expressions parse', () => {
  const lines = codeBlocks(EXPRESSIONS, 'text').flatMap((block) => block.trim().split('\n'));
  expect(lines.length).toBeGreaterThan(4);
  for (const line of lines) expect(() => parseExpression(line, CONDITION_VARIABLES)).not.toThrow();
});

test('the documented expression limits match the code', () => {
  const { sourceLength, depth, nodes, listLength, steps } = LIMITS;
  const format = (value: number) => value.toLocaleString('en');
  expect(EXPRESSIONS.replaceAll('\n', ' ')).toContain(
    `${format(sourceLength)} characters, ${depth} levels of nesting and ${format(nodes)} syntax nodes. ` +
      `A range can have ${format(listLength)} items. One evaluation can take ${format(steps)} steps.`,
  );
});
