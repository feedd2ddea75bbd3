/** Renders the stages and commands of a Release as Markdown, for the "current details" in the Temporal UI. */
import type { Release } from '../../crds/release/release.ts';
import { quote } from '../audit/text.ts';

const MAX_COMMAND_ROWS = 5;

export function renderReleaseDetails({ status = {} }: Release): string {
  const stages = (status.stages ?? []).map(
    ({ name, phase, updated, members, failed }, index) =>
      `| ${index} | ${name} | ${phase} | ${updated} of ${members} | ${failed} |`,
  );
  const commands = (status.log ?? [])
    .filter(({ by }) => by !== undefined)
    .slice(-MAX_COMMAND_ROWS)
    .map(({ time, reason, by = '' }) => `- ${time} ${reason} by ${quote(by)}`);
  return [
    `**${status.phase}**, version ${quote(status.version ?? '')}: ${quote(status.conditions?.[0]?.message ?? '', 1024)}`,
    ['| step | stage | part | updated | failed |', '|---|---|---|---|---|', ...stages].join('\n'),
    commands.join('\n'),
  ].join('\n\n');
}
