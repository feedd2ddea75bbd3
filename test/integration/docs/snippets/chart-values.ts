/** Checks values for Holdfast's chart, from a page or from the flags of `helm`, against the chart's schema. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { isFields } from '../../../../core/util/plain-json.ts';
import { chartValuesSchema } from '../../../../deploy/chart-values.ts';
import { ROOT } from '../../../support/commands.ts';
import type { CommandLine } from './program-help.ts';
import { isDynamic } from './shell-words.ts';

const CHART = 'deploy/chart';
const readYaml = (path: string): unknown => parse(readFileSync(join(ROOT, path), 'utf8'));
const DEFAULTS = readYaml(`${CHART}/values.yaml`);

/** As Helm does it: null removes a default. */
function merge(defaults: unknown, values: unknown): unknown {
  if (!isFields(defaults) || !isFields(values)) return values;
  const merged = Object.entries({ ...defaults, ...values }).filter(
    ([key]) => values[key] !== null || !(key in defaults),
  );
  return Object.fromEntries(merged.map(([key, value]) => [key, key in values ? merge(defaults[key], value) : value]));
}

export function checkChartValues(values: unknown, { onlyKeys = false } = {}): string[] {
  const issues = chartValuesSchema.safeParse(merge(DEFAULTS, values)).error?.issues ?? [];
  return issues.flatMap((issue) => {
    const path = ['values', ...issue.path].join('.');
    if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => `${path}.${key}: unknown field`);
    return onlyKeys ? [] : [`${path}: ${issue.message}`];
  });
}

function parseSetValue(text: string): unknown {
  if (/^\{.*\}$/.test(text)) return text.slice(1, -1).split(',').filter(Boolean).map(parseSetValue);
  return /^(true|false|null|-?[1-9]\d*|0)$/.test(text) ? JSON.parse(text) : text;
}

const SET_FLAGS: Readonly<Record<string, (text: string) => unknown>> = {
  '--set': parseSetValue,
  '--set-string': String,
  '--set-literal': String,
  '--set-json': JSON.parse,
  '--set-file': () => '$FILE',
};

/** For `a.b=1,c[0].d={x,y}`. A backslash escapes a dot in a key, or a comma in a value. */
function checkAssignments(text: string, parseValue: (text: string) => unknown): string[] {
  return text.split(/(?<!\\),(?=[\w.[\]\\/-]+=)/).flatMap((assignment) => {
    const [, key = assignment, raw = ''] = /^([^=]*)=(.*)$/s.exec(assignment) ?? [];
    const value = parseValue(raw);
    const values = key
      .split(/(?<!\\)\.|(?=\[)/)
      .reduceRight((inner, name) => (name.startsWith('[') ? [inner] : { [name]: inner }), value);
    // One assignment may fill only a part of a list's item.
    return checkChartValues(values, { onlyKeys: isDynamic(JSON.stringify(value)) || key.includes('].') });
  });
}

/** The values of other charts, and files that the user writes, cannot be checked here. */
export function checkHelmValues({ operands, flags }: CommandLine): string[] {
  if (!operands.some((operand) => operand.replace(/\/$/, '').endsWith(CHART))) return [];
  return flags.flatMap(({ name, value }) => {
    if (name in SET_FLAGS) return checkAssignments(value, SET_FLAGS[name]!);
    const isFile = ['-f', '--values'].includes(name) && existsSync(join(ROOT, value));
    return isFile ? checkChartValues(readYaml(value)) : [];
  });
}
