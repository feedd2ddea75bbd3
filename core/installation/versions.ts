/**
 * A controller works with the CRDs and the replicas of one release back. Both carry their version, from which their
 * protocol number follows: 9 for 0.9.2, and 1000 for 1.0.0. Whatever has no version has the number 0.
 */
import { LEADER_VERSION_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';

/** The release before this one. */
const OLDEST_VERSION = '0.9.0';

function protocolOf(version = ''): number {
  const [, major = 0, minor = 0] = /^(\d+)\.(\d+)\./.exec(version) ?? [];
  return Number(major) * 1000 + Number(minor);
}

/** The version of a Lease's holder, or else of its last one. Up to 0.9.0, the holder's name follows it. */
export const leaderVersionOf = ({ metadata }: KubernetesObject): string | undefined =>
  metadata.annotations?.[LEADER_VERSION_ANNOTATION]?.split(' ')[0];

const REMEDIES = {
  CRDs: 'Upgrade the chart, or run `holdfast install`.',
  replicas: 'Upgrade or stop them. New replicas stand by until then.',
};

/** Returns undefined if a controller of this release works with that version. */
export function describeTooOld(part: keyof typeof REMEDIES, version: string | undefined): string | undefined {
  if (protocolOf(version) >= protocolOf(OLDEST_VERSION)) return undefined;
  const found = version === undefined ? 'name no version of Holdfast' : `are from Holdfast ${version}`;
  return `The ${part === 'CRDs' ? 'installed CRDs' : 'leading replicas'} ${found}, but this release works only with those of ${OLDEST_VERSION} or later. ${REMEDIES[part]}`;
}
