import { expect, it } from 'vitest';
import { freshSeeds } from '../../support/tier.ts';
import { PROXY_FEATURES, type Scope } from './draw.ts';
import { expectNoViolation } from './expect-run.ts';
import { Run } from './run.ts';
import { Script } from './script.ts';

it('no UID is a part of another, or an EndpointSlice would seem to list a pod that has left', () => {
  const { server } = new Script({}).world.api;
  const uids = Array.from({ length: 200 }, () => server.newUid());
  expect(uids.filter((uid) => uids.some((other) => other !== uid && other.includes(uid)))).toEqual([]);
});

const BEHIND_SERVICE: Scope = {
  ...PROXY_FEATURES,
  strategy: ['InplaceUpdate'],
  gate: ['plain', 'grace'],
  readers: ['service', 'late', 'unknown'],
};

it.each<[string, Scope]>([
  ['any workload', {}],
  [
    'one that checks for no players',
    { kind: ['GameDeployment', 'GameStatefulSet'], players: ['none'], preDelete: ['none'], preUpdate: ['none'] },
  ],
])('no container of %s stops while it gets requests, on any platform and with any preStop sleep', async (_, scope) => {
  for (const seed of freshSeeds(200, { atLeast: 2 })) {
    const run = new Run(seed, { ...BEHIND_SERVICE, ...scope });
    await run.play();
    expectNoViolation(seed, run);
  }
});
