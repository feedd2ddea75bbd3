import { expect, it } from 'vitest';
import { Script } from './script.ts';

it('no UID is a part of another, or an EndpointSlice would seem to list a pod that has left', () => {
  const { server } = new Script({}).world.api;
  const uids = Array.from({ length: 200 }, () => server.newUid());
  expect(uids.filter((uid) => uids.some((other) => other !== uid && other.includes(uid)))).toEqual([]);
});
