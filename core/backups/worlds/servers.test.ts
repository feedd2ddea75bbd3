import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { worldSpec } from '../../../test/support/fixtures/claim-backups.ts';
import { readUser } from './servers.ts';

const [GAME] = worldSpec().containers;
const AS_5 = { securityContext: { runAsUser: 5, runAsGroup: 6 } };
const REPORTED = { containerStatuses: [{ name: 'game', user: { linux: { uid: 7, gid: 8 } } }] };

test.each<[string, object, object, object?]>([
  ['root if nothing tells', { runAsUser: 0 }, {}],
  ["the image's, which the kubelet reports", { runAsUser: 7, runAsGroup: 8 }, {}, REPORTED],
  [
    'the usual one if it is only known not to be root',
    { runAsUser: 1000 },
    { securityContext: { runAsNonRoot: true } },
  ],
  [
    "the container's, with the groups of the pod",
    { runAsUser: 5, runAsGroup: 6, fsGroup: 2, supplementalGroups: [3] },
    { securityContext: { runAsUser: 1, fsGroup: 2, supplementalGroups: [3] }, containers: [{ ...GAME, ...AS_5 }] },
  ],
  [
    'root if an init container writes as root',
    { runAsUser: 0 },
    { containers: [{ ...GAME, ...AS_5 }], initContainers: [{ ...GAME, name: 'chown' }] },
  ],
  [
    'not that of a container without the claim',
    { runAsUser: 5, runAsGroup: 6 },
    { containers: [{ name: 'metrics' }, { ...GAME, ...AS_5 }] },
  ],
])("a server's user is %s", (_, user, spec, status) => {
  expect(readUser({ spec: { ...worldSpec(), ...spec }, status } as Pod, 'data')).toEqual(user);
});
