/** Formats text for the summaries and details that Temporal's UI shows. Both are Markdown, but the UI cuts tables off. */
import { utf8ByteLength } from '../util/status-message.ts';
import { truncateText } from '../util/truncate.ts';

/** A note is a timer of this length. No other timer with a summary is as short, so `holdfast audit` finds notes by it. */
export const NOTE_TIMER_MS = 1;

/** Temporal's limit for a summary is 400 bytes, including its encoding. */
const MAX_SUMMARY_BYTES = 360;
const MAX_QUOTED_LENGTH = 200;

/** Control characters include line breaks and terminal escapes. Format characters can reverse the text after them. */
const toOneLine = (text: string): string => text.replace(/[\p{Cc}\p{Cf}\s]+/gu, ' ').trim();

/**
 * Puts a user's text in a code span, where Markdown makes no link, image or HTML of it. The text cannot end the span,
 * so it cannot pass for Holdfast's own words either.
 */
export const quote = (text: string, maxLength = MAX_QUOTED_LENGTH): string =>
  `\`${truncateText(toOneLine(text).replaceAll('`', "'"), maxLength) || ' '}\``;

/** Fits the text to one summary. A code span that is cut off is closed again. */
export function toSummary(text: string): string {
  const line = toOneLine(text).toWellFormed();
  for (let length = Math.min(line.length, MAX_SUMMARY_BYTES); ; length -= 8) {
    const head = truncateText(line, length);
    if (utf8ByteLength(JSON.stringify(head)) < MAX_SUMMARY_BYTES)
      return head.split('`').length % 2 === 0 ? `${head}\`` : head;
  }
}
