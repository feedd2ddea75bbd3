/** The revisions and nodes shared by all simulations. */
import type { Revision } from '../../core/pods/new-pod.ts';

const revision = (
  name: string,
  number: number,
  [game, side]: [string, string],
  { map = '', ...annotations }: Record<string, string> = {},
): Revision => ({
  name,
  number,
  template: {
    metadata: { annotations: { map, ...annotations } },
    spec: {
      containers: [
        { name: 'game', image: game },
        { name: 'side', image: side },
      ],
    },
  },
});

const withLongerGracePeriod = ({ template, ...rest }: Revision): Revision => ({
  ...rest,
  template: { ...template, spec: { ...template.spec, terminationGracePeriodSeconds: 60 } },
});

/**
 * - r3 never becomes ready.
 * - r4 differs from r2 only in metadata.
 * - r6 differs from r1 only in the restart annotation.
 * - r7 differs from r1 in a field that cannot be updated in place.
 *
 * Only scenarios use r5 and later.
 */
export const REVISIONS = [
  revision('r1', 1, ['game:1', 'side:1']),
  revision('r2', 2, ['game:2', 'side:2']),
  revision('r3', 3, ['game:bad', 'side:2']),
  revision('r4', 4, ['game:2', 'side:2'], { map: 'desert' }),
  revision('r5', 5, ['game:3', 'side:2']),
  revision('r6', 6, ['game:1', 'side:1'], { 'kubectl.kubernetes.io/restartedAt': '2026-01-01T00:00:00Z' }),
  withLongerGracePeriod(revision('r7', 7, ['game:1', 'side:1'])),
];
export const REVISIONS_BY_NAME = new Map(REVISIONS.map((item) => [item.name, item]));
export const NODES = { n1: { ready: true }, n2: { ready: true } };

/** The initial revision of every simulation. */
export const STABLE_REVISION = 'r1';
/** Pods of this revision never become ready. */
export const BROKEN_REVISION = 'r3';
/** The revision that every simulation rolls out at the end. */
export const LAST_REVISION = 'r2';
