/** The releases whose data this code must open. The upgrade tests let each one store it, and then take over. */
import { variants } from '../support/tier.ts';

export interface Release {
  version: string;
  /** Also the name of the release's folder in `histories/`, if it is replayed. */
  commit: string;
  /** The exports of the release's `workflows/index.ts`, without `doorbell`, which never gets past its first command. */
  workflowTypes: readonly string[];
}

const TYPES_SINCE_0_4 = [
  'computeBackupRepository',
  'computeBackupSchedule',
  'computeNode',
  'computeNodeBackup',
  'deployment',
  'hookRun',
  'notification',
  'prewarm',
  'release',
  'rollout',
  'workload',
];

/** Oldest first. */
export const RELEASES: readonly Release[] = [
  { version: '0.1.0', commit: 'f85da0c', workflowTypes: ['hookRun', 'rollout', 'workload'] },
  {
    version: '0.2.0',
    commit: '99cec15',
    workflowTypes: ['computeNode', 'deployment', 'hookRun', 'prewarm', 'rollout', 'workload'],
  },
  {
    version: '0.3.0',
    commit: '422d11d9',
    workflowTypes: [
      'computeNode',
      'computeNodeBackup',
      'deployment',
      'hookRun',
      'notification',
      'prewarm',
      'release',
      'rollout',
      'workload',
    ],
  },
  { version: '0.4.0', commit: 'b25b3122', workflowTypes: TYPES_SINCE_0_4 },
  { version: '0.5.0', commit: 'c18d3351', workflowTypes: TYPES_SINCE_0_4 },
  { version: '0.6.0', commit: '9ad00a51', workflowTypes: TYPES_SINCE_0_4 },
  { version: '0.7.0', commit: 'c2501ffb', workflowTypes: TYPES_SINCE_0_4 },
  { version: '0.8.0', commit: 'eb3f13c5', workflowTypes: TYPES_SINCE_0_4 },
  { version: '0.9.0', commit: '7d9b1790', workflowTypes: TYPES_SINCE_0_4 },
];

export const LATEST_RELEASE = RELEASES.at(-1)!;

export function releaseOf(version: string): Release {
  const release = RELEASES.find((each) => each.version === version);
  if (release === undefined) throw new Error(`${version} is no release`);
  return release;
}

/** Their open runs go on. Those of the earlier releases are rebuilt. */
export const REPLAYED_RELEASES = RELEASES.slice(RELEASES.indexOf(releaseOf('0.9.0')));

export const isReplayed = (release: Release): boolean => REPLAYED_RELEASES.includes(release);

/** What this run's upgrade tests start from: the latest release, and in the unsampled tier the others too. */
const UPGRADED_RELEASES = variants([LATEST_RELEASE, ...RELEASES.slice(0, -1)]);

export const releasesWith = (workflowType: string): Release[] =>
  UPGRADED_RELEASES.filter(({ workflowTypes }) => workflowTypes.includes(workflowType));

/** For a feature that has no workflow type of its own. */
export const releasesSince = (first: string): Release[] =>
  UPGRADED_RELEASES.filter((release) => RELEASES.indexOf(release) >= RELEASES.indexOf(releaseOf(first)));
