import { expect, test } from 'vitest';
import { redact } from './redact.ts';

test('hides env values and hook arguments that a webhook quotes, and leaves the rest', () => {
  const env = ['p"a$s.word', '1'].map((value) => ({ name: 'A', value }));
  const manifest = { containers: [{ env }], hook: { args: [{ name: 'pin', value: 4711 }] } };
  expect(redact('denied: "p\\"a$s.word" and 4711 in containers[1]', [manifest])).toBe(
    'denied: "(hidden)" and (hidden) in containers[1]',
  );
});
