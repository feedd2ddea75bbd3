import { expect, it } from 'vitest';
import type { HookRunSpec } from '../../crds/hook-run.ts';
import type { ExecProvider } from '../../crds/provider.ts';
import { describeProblems, validateHookRun, validateHookTemplate } from './validation.ts';

const PATH = 'spec.metrics[0].provider.exec';
const ENABLED = { execHooks: true };
const metrics = (exec: ExecProvider) => [{ name: 'm', provider: { exec } }];
const run = (exec: ExecProvider, value = ''): HookRunSpec => ({
  metrics: metrics(exec),
  args: [
    { name: 'PodName', value: 'lobby-0' },
    { name: 'a', value },
  ],
});

it('accepts placeholders and empty arguments in a template', () => {
  const exec = { container: '{{ args.PodContainer[0] }}', command: ['{{ args.a }}', ''] };
  expect(validateHookTemplate({ args: [{ name: 'a' }], metrics: metrics(exec) })).toEqual([]);
});

it.each<[string, string, ExecProvider]>([
  ['command', 'A command is needed', {}],
  ['command[1]', 'not declared', { command: ['echo', '{{ args.a }}'] }],
  ['container', 'not closed', { command: ['true'], container: '{{' }],
  ['timeoutSeconds', 'between 0 and 600', { command: ['true'], timeoutSeconds: 601 }],
])('rejects a template at %s: %s', (field, message, exec) => {
  const problem = { path: `${PATH}.${field}`, message: expect.stringContaining(message) };
  expect(validateHookTemplate({ metrics: metrics(exec) })).toEqual([problem]);
});

it.each([
  ['command', 'A command is needed', ''],
  ['command[0]', 'NUL', 'a\0b'],
  ['command', '65536 characters', 'x'.repeat(65_536)],
])('rejects a run at %s after substitution: %s', (field, message, value) => {
  const problem = { path: `${PATH}.${field}`, message: expect.stringContaining(message) };
  expect(validateHookRun(run({ command: ['{{ args.a }}', 'x'] }, value), ENABLED)).toEqual([problem]);
});

it('rejects a run without a pod', () => {
  const problems = validateHookRun({ metrics: metrics({ command: ['true'] }) }, ENABLED);
  expect(problems).toEqual([{ path: PATH, message: expect.stringContaining('PodName') }]);
});

it('accepts a run only if exec hooks are enabled', () => {
  const spec = run({ command: ['true'] });
  expect(validateHookRun(spec, ENABLED)).toEqual([]);
  expect(describeProblems(validateHookRun(spec))).toContain(`${PATH}: Exec hooks are disabled.`);
});
