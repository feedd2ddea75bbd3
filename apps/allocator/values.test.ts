import { expect, test } from 'vitest';
import { VALUES_ANNOTATION } from '../../crds/api.ts';
import { aFreePod } from '../../test/support/fixtures/claims.ts';
import { requireDeclared } from './values.ts';

const actions = { counters: { rooms: { change: 1 } }, lists: {} };
const forFleet = (isMatch: boolean) => ({ actions, selectors: [{ matches: () => isMatch }] });
const plain = aFreePod('r1').build();

test('an action is refused if the request would get a server, and none has its key', () => {
  expect(() => requireDeclared(forFleet(true), [plain])).toThrow('counters["rooms"]: no server has this key');
});

test('the servers of another fleet say nothing about a fleet that offers none for now', () => {
  expect(() => requireDeclared(forFleet(false), [plain])).not.toThrow();
});

test('one server with the key is enough, as during the rollout that adds it', () => {
  const updated = aFreePod('r2').build();
  updated.metadata.annotations = { [VALUES_ANNOTATION]: JSON.stringify({ counters: { rooms: { capacity: 8 } } }) };
  expect(() => requireDeclared(forFleet(true), [plain, updated])).not.toThrow();
});
