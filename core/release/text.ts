/** Formats the parts of a Release's messages. */
import { holdfastCommand } from '../rollout/command-text.ts';
import type { RolloutCommand } from '../rollout/types.ts';
import { truncateList, truncateText } from '../util/truncate.ts';
import type { Draft } from './draft.ts';
import type { Member } from './types.ts';

const MAX_NAMED = 3;

/** `gamedeployment/a (RolloutAborted), gamedeployment/b, gamedeployment/c and 7 more` */
export function listMembers(
  members: readonly Member[],
  detail: (member: Member) => string | undefined = ({ cause }) => cause,
): string {
  return truncateList(members, MAX_NAMED, (member) => {
    const text = detail(member);
    return text === undefined ? member.id : `${member.id} (${text})`;
  });
}

export const describeVersion = ({ version }: Member): string =>
  version === undefined ? 'none' : JSON.stringify(truncateText(version, 64));

export const commandFor = ({ release }: Draft, command: RolloutCommand): string =>
  `\`${holdfastCommand(command, release)}\``;

/** Anything but a member is stored as `<what>:<name>`. */
export const describeSkipped = (key: string): string =>
  key.replace(/^(windows|hook):/, 'the $1 of stage ').replace(':', ' ');
