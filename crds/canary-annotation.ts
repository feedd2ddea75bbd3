/** Parses the annotation that gives a Deployment its canary steps. No CRD validates it, so unknown fields are errors. */

import { parseDocument, type YAMLError } from 'yaml';
import { z } from 'zod';
import { CANARY_ANNOTATION } from './api.ts';
import { canaryRules, canarySchema } from './canary.ts';
import { type DeploymentStep, deploymentStepSchema, TRAFFIC_FIELDS } from './canary-step.ts';
import { findUnknownFields } from './canary-unknown-fields.ts';
import type { KubernetesObject } from './kubernetes.ts';
import { count, dnsLabel, intOrCappedPercent, intOrPercent } from './primitives.ts';
import { withRules } from './rule.ts';
import { toStructural } from './structural.ts';

const MAX_LENGTH = 32_768;
const MAX_CACHED_TEXTS = 256;
/** More would not fit in an event. */
const MAX_REPORTED_FIELDS = 3;
const COUNT_OR_PERCENT = 'must be a count or a percentage, such as 2 or 25%';
const COUNT_OR_CAPPED_PERCENT = 'must be a count or a percentage up to 100%, such as 2 or 25%';
const POSITIVE_COUNT_OR_PERCENT = 'must be a count or a percentage from 1 up to 100%, such as 2 or 25%';
const HOOK = 'must be an object, such as {templateName: NAME}';

/** For these fields, zod's message would be a regular expression or only the name of a type. */
const RULES: Readonly<Record<PropertyKey, string> & Record<Exclude<keyof DeploymentStep, 'onFailure'>, string>> = {
  partition: COUNT_OR_CAPPED_PERCENT,
  maxUnavailable: COUNT_OR_CAPPED_PERCENT,
  maxSurge: COUNT_OR_PERCENT,
  weight: 'must be a whole number from 0 to 100, without %',
  canaryReplicas: POSITIVE_COUNT_OR_PERCENT,
  settleSeconds: 'must be a whole number of seconds, up to 3600',
  traffic: 'must be an object, such as {stableService: web, canaryService: web-canary}',
  duration: 'must be a number of seconds or a duration in s, m or h, such as 300, 5m or 1h30m',
  pause: 'must be {} to wait for a resume, or have a duration, such as {duration: 5m}',
  hook: HOOK,
  backgroundHook: HOOK,
  rollbackWindow: 'must be an object, such as {revisions: 3}',
};

const TYPE_RULES: Readonly<Record<string, string>> = {
  array: 'must be a list: start each item with "- "',
  object: 'must be an object: write a colon and a space after each key',
  string: 'must be a string: put it in quotes',
  boolean: 'must be true or false',
  number: 'must be a whole number',
  int: 'must be a whole number',
};

const trafficSchema = z.object({
  stableService: dnsLabel,
  canaryService: dnsLabel,
  settleSeconds: count.max(3_600).default(30),
});

export type TrafficSettings = z.infer<typeof trafficSchema>;

const settingsShape = z.object({
  ...canarySchema.shape,
  steps: z.array(deploymentStepSchema).max(256).default([]),
  traffic: trafficSchema.optional(),
  maxSurge: intOrPercent.optional(),
  maxUnavailable: intOrCappedPercent.optional(),
  prewarm: z.boolean().optional(),
});

const settingsSchema = withRules(settingsShape, canaryRules);
const SETTINGS_STRUCTURE = toStructural(settingsSchema);

export type CanarySettings = z.infer<typeof settingsSchema>;

/** By the annotation's text, because every event of a Deployment or its ReplicaSets leads to a plan. */
const parsedSettings = new Map<string, CanarySettings | string>();

/**
 * Returns the settings, a message that names the invalid field, or undefined if the annotation is absent. Callers share
 * the result, and must not change it.
 */
export function readCanarySettings({ metadata }: KubernetesObject): CanarySettings | string | undefined {
  const text = metadata.annotations?.[CANARY_ANNOTATION];
  if (text === undefined) return undefined;
  const settings = parsedSettings.get(text) ?? parseSettings(text);
  if (parsedSettings.size >= MAX_CACHED_TEXTS) parsedSettings.clear();
  if (text.length <= MAX_LENGTH) parsedSettings.set(text, settings);
  if (typeof settings !== 'string') return settings;
  return `metadata.annotations["${CANARY_ANNOTATION}"] is invalid: ${settings}`;
}

function parseSettings(text: string): CanarySettings | string {
  if (text.length > MAX_LENGTH) return `it is longer than ${MAX_LENGTH} characters`;
  let value: unknown;
  try {
    const document = parseDocument(text, { logLevel: 'silent' });
    if (document.errors.length > 0) return describeSyntaxErrors(document.errors);
    value = document.toJS({ maxAliasCount: 0 }) ?? {};
  } catch {
    return 'it must be YAML without aliases: put a value that starts with * in quotes';
  }
  // Unknown fields come first, because a misspelled field also looks like a missing one.
  const unknown = findUnknownFields(value, SETTINGS_STRUCTURE, { hasArguments: /args|value/i.test(text) });
  if (unknown.length > 0) return unknown.slice(0, MAX_REPORTED_FIELDS).join('; ');
  const parsed = settingsSchema.safeParse(value, { reportInput: true });
  if (!parsed.success) return describeInvalidValue(parsed.error.issues[0]!);
  // The CRDs must accept an empty step, but nothing removes nulls from an annotation.
  const empty = parsed.data.steps.findIndex((step) => Object.keys(step).length === 0);
  const fields = ['canaryReplicas', 'partition', ...TRAFFIC_FIELDS, 'pause'].join(', ');
  if (empty >= 0) return `steps[${empty}]: A step needs at least one of ${fields} and hook.`;
  return findTrafficError(parsed.data) ?? parsed.data;
}

function findTrafficError({ traffic, steps, maxSurge }: CanarySettings): string | undefined {
  const find = (field: keyof DeploymentStep): string | undefined => {
    const index = steps.findIndex((step) => step[field] !== undefined);
    return index < 0 ? undefined : `steps[${index}].${field}`;
  };
  if (traffic === undefined) {
    const field = TRAFFIC_FIELDS.map(find).find(Boolean);
    const choices =
      'add "traffic: {stableService: NAME, canaryService: NAME}", or write canaryReplicas, which counts the pods to update';
    return field && `${field} needs traffic: ${choices}`;
  }
  if (traffic.stableService === traffic.canaryService) return 'traffic.canaryService: must differ from stableService';
  const field = find('partition') ?? (maxSurge === undefined ? undefined : 'maxSurge');
  return (
    field &&
    `${field} cannot be used with traffic, which keeps all stable pods: write weight or canaryReplicas in a step`
  );
}

/** The parser's own messages quote the text, which may be a hook's argument. */
function describeSyntaxErrors(errors: YAMLError[]): string {
  const tab = errors.find(({ code }) => code === 'TAB_AS_INDENT');
  if (tab !== undefined) return `line ${tab.linePos?.[0].line} is indented with a tab: use spaces`;
  const { code, linePos: [start] = [] } = errors[0]!;
  const place = start === undefined ? '' : ` at line ${start.line}, column ${start.col}`;
  return `it must be YAML (${code.toLowerCase().replaceAll('_', ' ')}${place})`;
}

/** Describes an invalid value in the canary annotation, and says what to write instead. `issue` must have its input. */
function describeInvalidValue(issue: z.core.$ZodIssue): string {
  if (issue.path.length === 0) return 'it must be a YAML object, such as {steps: [{canaryReplicas: 20%, pause: {}}]}';
  return `${z.core.toDotPath(issue.path)}: ${describeRule(issue)}`;
}

function describeRule(issue: z.core.$ZodIssue): string {
  const { path, input, message } = issue;
  // A step's own rules are about two of its fields, and their messages say so.
  if (issue.code === 'custom' && typeof input === 'object' && path.at(-1) === 'partition') return message;
  const rule = RULES[path.at(-1)!];
  const isQuotedCount = typeof input === 'string' && /^\d{1,9}$/.test(input);
  if (isQuotedCount && [COUNT_OR_PERCENT, COUNT_OR_CAPPED_PERCENT, POSITIVE_COUNT_OR_PERCENT].includes(rule ?? ''))
    return `write ${input} without quotes for a number of pods, or add % for a percentage`;
  if (rule !== undefined) return rule;
  if (issue.code === 'invalid_value') return `must be ${issue.values.join(' or ')}`;
  if (issue.code !== 'invalid_type') return message;
  if (input === undefined || input === null) return 'needs a value';
  const isQuoted =
    (issue.expected === 'number' && isQuotedCount) ||
    (issue.expected === 'boolean' && (input === 'true' || input === 'false'));
  return isQuoted ? `write ${input} without quotes` : (TYPE_RULES[issue.expected] ?? message);
}
