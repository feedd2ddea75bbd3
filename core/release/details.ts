/** Renders the stages and commands of a Release as Markdown, for the "current details" in the Temporal UI. */
import type { Release } from '../../crds/release/release.ts';
import { quote } from '../audit/text.ts';
import { describePhase } from './text.ts';

const MAX_COMMANDS = 5;

export function renderReleaseDetails({ status = {} }: Release): string {
  const stages = (status.stages ?? []).map(
    (stage, index) =>
      `- step ${index}, ${stage.name}: ${describePhase(stage)}, ${stage.updated} of ${stage.members} updated, ${stage.failed} failed`,
  );
  const commands = (status.log ?? [])
    .filter(({ by }) => by !== undefined)
    .slice(-MAX_COMMANDS)
    .map(({ time, reason, by = '' }) => `- ${time} ${reason} by ${quote(by)}`);
  return [
    `**${status.phase}**, version ${quote(status.version ?? '')}: ${quote(status.conditions?.[0]?.message ?? '', 1024)}`,
    ['Stages:', ...stages].join('\n'),
    ...(commands.length === 0 ? [] : [['Commands:', ...commands].join('\n')]),
  ].join('\n\n');
}
