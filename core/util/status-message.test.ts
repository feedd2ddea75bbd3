import { describe, expect, it } from 'vitest';
import { formatStatusMessage, joinWithOr, truncateToBytes, utf8ByteLength } from './status-message.ts';
import { formatRfc3339 } from './timestamps.ts';

describe('formatStatusMessage', () => {
  it.each([
    ['several\n  lines', 'several lines.'],
    ['ends already!', 'ends already!'],
    ['', ''],
  ])('formats %j as %j', (text, want) => {
    expect(formatStatusMessage(text)).toBe(want);
  });

  it.each(['x', 'ä', '€', '😀'])('truncates repeated %s to 1 KiB of UTF-8', (character) => {
    const truncated = formatStatusMessage(character.repeat(2000));
    expect(Buffer.byteLength(truncated)).toBeLessThanOrEqual(1024);
    expect(Buffer.byteLength(truncated)).toBeGreaterThan(1015);
    expect(truncated.endsWith('…')).toBe(true);
    expect(utf8ByteLength(truncated)).toBe(Buffer.byteLength(truncated));
  });

  it('truncates only text over the limit', () => {
    expect(truncateToBytes('€€', 6)).toBe('€€');
    expect(truncateToBytes('€€€', 8)).toBe('€…');
  });
});

describe('joinWithOr', () => {
  it.each([
    [[], ''],
    [['a'], 'a'],
    [['a', 'b'], 'a or b'],
    [['a', 'b', 'c'], 'a, b or c'],
  ])('%j', (items, want) => {
    expect(joinWithOr(items)).toBe(want);
  });
});

it('formats timestamps as RFC 3339 with whole seconds', () => {
  expect(formatRfc3339(1_000_000_000_999)).toBe('2001-09-09T01:46:40Z');
});
