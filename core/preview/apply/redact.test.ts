import { expect, test } from 'vitest';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import { redact } from './redact.ts';

test('hides env values and hook arguments that a webhook quotes, and leaves the rest', () => {
  const env = ['p"a$s.word', '1'].map((value) => ({ name: 'A', value }));
  const manifest = { containers: [{ env }], hook: { args: [{ name: 'pin', value: 4711 }] } };
  expect(redact('denied: "p\\"a$s.word" and 4711 in containers[1]', [manifest])).toBe(
    'denied: "(hidden)" and (hidden) in containers[1]',
  );
});

test.for([
  ['abc,s3cr3t', 'steps[0].hook.args[0]: each argument'],
  ['*s3cr3t', 'it must be YAML without aliases'],
  ['"s3cr3t\\q"', 'it must be YAML at line 1'],
  ['[s3cr3t]', 'steps[0].hook.args[0]: each argument'],
])('hides the hook argument %s of a malformed canary annotation', ([value, hint]) => {
  const annotations = {
    'holdfast.dev/canary': `steps: [{hook: {templateName: h, args: [{name: t, value: ${value}}]}}]`,
  };
  const message = redact(readCanarySettings({ metadata: { name: 'web', annotations } }) as string, []);
  expect(message).toContain(hint);
  expect(message).not.toContain('s3cr3t');
});
