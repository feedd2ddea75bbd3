import { expect, it } from 'vitest';
import { parseWarnings, unknownFieldOf } from './warnings.ts';

it('finds the unknown fields among separate and joined Warning headers', () => {
  const headers = [
    String.raw`299 - "unknown field \"spec.hostnam\""`,
    String.raw`299 - "spec.nodeSelector[x]: deprecated, use \"y\"", 299 - "unknown field \"spec.containers[0].port\""`,
    'not a warning',
  ];
  expect(parseWarnings(headers).map(unknownFieldOf)).toEqual(['spec.hostnam', undefined, 'spec.containers[0].port']);
});
