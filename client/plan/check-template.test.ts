import { expect, it } from 'vitest';
import { aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { checkTemplate } from './check-template.ts';

it('refuses a port or a container for players that the template does not declare', () => {
  const containers = [{ name: 'game', image: 'game:1', ports: [{ name: 'query', containerPort: 27_015 }] }];
  const template = { ...templateOf('game:1'), spec: { containers } };
  const check =
    (port: string | number, name = 'game') =>
    () =>
      checkTemplate(aWorkload({ template, players: { protocol: 'A2S', port, containers: [name] } }));
  for (const port of ['query', 27_015]) expect(check(port)).not.toThrow();
  for (const port of ['game', 27_016]) expect(check(port)).toThrow('spec.players.port');
  expect(check('query', 'gaem')).toThrow('spec.players.containers');
});
