/**
 * RE2 patterns for the `matches` operator. JavaScript's RegExp backtracks, so `(a+)+$` could block the worker. re2js runs in
 * linear time but has no configurable limits, so scan.ts bounds the pattern size and this file counts the matching work.
 */

import { RE2JS, RE2JSSyntaxException } from 're2js';
import { PATTERN_LIMITS, PatternError } from './limits.ts';
import { scanPattern } from './scan.ts';

export interface Pattern {
  readonly regex: RE2JS;
  /** Compile cost, in the unit of PATTERN_LIMITS.parts. */
  readonly parts: number;
}

/** @throws PatternError */
export function compilePattern(source: string): Pattern {
  if (source.length > PATTERN_LIMITS.length) {
    throw new PatternError(`the pattern is longer than ${PATTERN_LIMITS.length} characters`);
  }
  const { text, parts, tableCost } = scanPattern(source);
  try {
    // The outer capture group disables re2js's one-pass analysis, whose compile time is superlinear.
    const regex = RE2JS.compile(`(${text})`);
    // Use only the NFA. The other engines and the prefix search cannot be metered, and the DFA caches 8 MiB per pattern.
    const engine = regex.re2();
    engine.executeEngine = engine.doExecuteNFA;
    engine.prefix = '';
    return { regex, parts: Math.max(parts, tableCost) };
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    throw new PatternError([error.getDescription(), error.getPattern()].filter(Boolean).join(': '));
  }
}

/** The NFA reads an instruction once to queue it and once to run it. */
const READS_PER_STEP = 2;
const READS_PER_CHARGE = 2048;

/** Unanchored match, like Go's `MatchString`. Reports its steps to `charge` in batches. `charge` may throw to abort. */
export function matchesPattern({ regex }: Pattern, text: string, charge: (steps: number) => void): boolean {
  // re2js has no step callback, so count its reads of the program. Charging text length times pattern size up front would
  // reject ordinary patterns on long responses. The tests fail if an upgrade of re2js bypasses this getter.
  const program = regex.re2().prog;
  const instructions: unknown = program.inst;
  let reads = 0;
  const get = () => {
    reads += 1;
    if (reads % READS_PER_CHARGE === 0) charge(READS_PER_CHARGE / READS_PER_STEP);
    return instructions;
  };
  Object.defineProperty(program, 'inst', { get });
  try {
    const isMatch = regex.test(text);
    charge((reads % READS_PER_CHARGE) / READS_PER_STEP);
    return isMatch;
  } finally {
    Object.defineProperty(program, 'inst', { value: instructions });
  }
}
