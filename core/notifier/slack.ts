/** The body for a Slack incoming webhook. All blocks are `plain_text`, which has no mentions, links or formatting. */
import { truncateText } from '../util/truncate.ts';
import { formatHeadline } from './notification.ts';
import { MEMBER_WINDOW_MINUTES } from './select.ts';
import type { Notification } from './types.ts';

/** Slack rejects a message that has a longer text object. */
const MAX_TEXT_LENGTH = 3_000;

export function toSlackMessage(notification: Notification, cluster: string): object {
  const { reason, message, step, stage, version, release, command } = notification;
  const headline = `[${cluster}] ${formatHeadline(notification)}`;
  const details = [
    version !== undefined && `Version ${version}`,
    stage !== undefined && `Stage ${stage}`,
    step !== undefined && `Step ${step}`,
    release !== undefined &&
      `Member of Release ${release}. Other members with this reason are left out for up to ${MEMBER_WINDOW_MINUTES} minutes`,
  ].filter((detail) => detail !== false);
  const sections = [headline, `${reason}: ${message}`, ...(command === undefined ? [] : [`Next: ${command}`])];
  return {
    // Shown in push notifications. Slack parses this field, so it does not get the event's message.
    text: `${headline} (${reason})`,
    mrkdwn: false,
    parse: 'none',
    unfurl_links: false,
    unfurl_media: false,
    blocks: [
      ...sections.map((text) => ({ type: 'section', text: plainText(text) })),
      ...(details.length > 0 ? [{ type: 'context', elements: details.map(plainText) }] : []),
    ],
  };
}

function plainText(text: string): object {
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  const fitted = truncateText(escaped, MAX_TEXT_LENGTH).replace(/&[a-z]*…$/, '…');
  return { type: 'plain_text', text: fitted, emoji: false };
}
