import { expect, it } from 'vitest';
import { templateRenderer } from './template.ts';
import { validateHookRun } from './validation.ts';

it.each([
  ['http://{{ args.ip }}:8080/players', 'fd00::1', 'http://[fd00::1]:8080/players'],
  ['HTTPS://user:pw@{{ args.ip }}', '::ffff:10.0.0.1', 'HTTPS://user:pw@[::ffff:10.0.0.1]'],
  ['http://[{{ args.ip }}]:8080/', 'fd00::1', 'http://[fd00::1]:8080/'],
  ['http://lobby/{{ args.ip }}?at=http://{{ args.ip }}', 'fd00::1', 'http://lobby/fd00::1?at=http://fd00::1'],
  ['http://{{ args.ip }}:8080/', '10.0.0.1', 'http://10.0.0.1:8080/'],
  ['http://{{ args.ip }}/', 'cafe:8080', 'http://cafe:8080/'],
])('renders %s with %s', (url, ip, want) => {
  expect(templateRenderer(new Map([['ip', ip]])).url(url)).toBe(want);
});

it('accepts a run whose URLs have an IPv6 pod address as their host', () => {
  const url = 'http://{{ args.PodIP }}:8080';
  const metrics = [
    { name: 'web', provider: { web: { url } } },
    { name: 'prometheus', provider: { prometheus: { address: url, query: 'up' } } },
  ];
  expect(validateHookRun({ metrics, args: [{ name: 'PodIP', value: 'fd00::1' }] })).toEqual([]);
});
