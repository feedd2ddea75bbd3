import { describe, expect, it } from 'vitest';
import { Random } from '../../../test/model/random.ts';
import { PatternError } from './limits.ts';
import { compilePattern, matchesPattern } from './pattern.ts';

const matches = (pattern: string, text: string): boolean => matchesPattern(compilePattern(pattern), text, () => {});

describe('matchesPattern', () => {
  const table: [pattern: string, text: string, want: boolean][] = [
    ['', 'anything', true],
    ['b', 'abc', true],
    ['^b', 'abc', false],
    ['^abc$', 'abc', true],
    ['^abc$', 'abc\n', false],
    ['(?m)^b$', 'a\nb\nc', true],
    ['a.c', 'a\nc', false],
    ['(?s)a.c', 'a\nc', true],
    ['a|b|', 'x', true],
    ['^(a|b)c$', 'bc', true],
    ['^v\\d+\\.\\d+$', 'v12.3', true],
    ['^v\\d+\\.\\d+$', 'v12x3', false],
    ['^\\w+\\s\\W\\D\\S$', 'ab_1 -xy', true],
    ['^[a-c]+$', 'abcabc', true],
    ['^[^a-c]+$', 'xyz', true],
    ['^[^a-c]+$', 'xaz', false],
    ['^[]a-]+$', ']a-', true],
    ['^[\\d.]+$', '1.2', true],
    ['^[[:alpha:]_]+$', 'aB_', true],
    ['^[[:^alpha:]]+$', '12', true],
    ['^\\p{L}+$', 'äßж', true],
    ['^\\p{Greek}$', 'λ', true],
    ['^\\PL$', 'a', false],
    ['^(?i)straße$', 'STRAßE', true],
    ['^(?i:ab)c$', 'ABc', true],
    ['^(?i:ab)c$', 'ABC', false],
    ['(?i)ß', 'S', false],
    ['(?i)s', 'ſ', true],
    ['(?i)[s]', 'ſ', true],
    ['(?i)[^s]', 'ſ', false],
    ['(?i)[^k]', 'K', false],
    ['(?i)K', '\u212a', true],
    ['^a{2,3}$', 'aa', true],
    ['^a{2,3}$', 'aaaa', false],
    ['^a{2,}$', 'aaaa', true],
    ['^a{0}$', '', true],
    ['^a{$', 'a{', true],
    ['^a{2,3$', 'a{2,3', true],
    ['^(ab){2}$', 'abab', true],
    ['^a+?b*?c??$', 'aab', true],
    ['^(?P<n>a)(?<m>b)(?:c)$', 'abc', true],
    ['\\bok\\b', 'is ok.', true],
    ['\\bok\\b', 'token', false],
    ['\\Bok\\B', 'tokens', true],
    ['^\\x41\\x{1F600}\\101\\t$', 'A😀A\t', true],
    ['^\\Qa.b*\\E+$', 'a.b**', true],
    ['^.$', '😀', true],
    ['\\Aa\\z', 'a', true],
    ['^(a*)*$', 'aaaa', true],
    ['^(|a)+$', 'aaa', true],
    ['^(a|b)*c|d$', 'xd', true],
    ['^(?P<n>a)(?P<n>b)$', 'ab', true],
    ['^\\é{02}\\01$', 'éé\u00001', true],
    ['^\\p{Letter}\\P{Letter}[\\p{Grek}x]$', 'ж1λ', true],
    ['\\p{Letter}', '1', false],
    ['(?i)\\p{Lowercase_Letter}', 'A', true],
    ['(?i)\\P{Lu}', 'A', false],
  ];
  it.each(table)('%s on %j is %j', (pattern, text, want) => {
    expect(matches(pattern, text)).toBe(want);
  });
});

describe('invalid patterns', () => {
  const table: [pattern: string, part: string][] = [
    ['(a', 'missing closing )'],
    ['a)', 'unexpected )'],
    ['[a', 'missing closing ]'],
    ['[z-a]', 'invalid character class range: z-a'],
    ['*a', 'missing argument to repetition operator'],
    ['a(?i)*', 'missing argument to repetition operator'],
    ['a**', 'missing argument to repetition operator'],
    ['a{3,2}', 'must be ascending'],
    ['a{1001}', 'at most 1000'],
    [`a{1,${'9'.repeat(320)}}`, 'at most 1000'],
    ['(a)\\1', 'invalid escape sequence: \\1'],
    ['(?=a)', 'unsupported Perl syntax'],
    ['(?<!a)b', 'unsupported Perl syntax'],
    ['\\y', 'invalid escape sequence: \\y'],
    ['\\', 'trailing backslash'],
    ['\\p{Nonsense}', 'unknown character class: \\p{Nonsense}'],
    ['[[:nonsense:]]', 'invalid character class range: [:nonsense:]'],
    ['\\x{110000}', 'invalid escape sequence'],
    ['(?i)[B-\\x{1e942}B-\\x{1e942}B-\\x{1e942}]', 'more than 5000 parts'],
    ['\\pL'.repeat(101), 'more than 5000 parts'],
    ['\\p{Letter}'.repeat(5), 'more than 5000 parts'],
    ['(abcdef){1000}', 'more than 5000 parts'],
    ['((a{1000}){1000}){1000}', 'more than 5000 parts'],
    ['(((){1000}){1000}){1000}', 'more than 5000 parts'],
    ['('.repeat(100), 'nested deeper'],
    [`[${'\\x41'.repeat(100)}]{100}`, 'more than 5000 parts'],
    ['(?i:[a-z0-9]){500}', 'more than 5000 parts'],
    ['\\pL{1000}\\pN{1000}', 'more than 5000 parts'],
  ];
  it.each(table)('%s', (pattern, part) => {
    expect(() => compilePattern(pattern)).toThrow(PatternError);
    expect(() => compilePattern(pattern)).toThrow(part);
  });
});

describe('work limits', () => {
  const stepsOf = (pattern: string, text: string): number => {
    let steps = 0;
    matchesPattern(compilePattern(pattern), text, (more) => {
      steps += more;
    });
    return steps;
  };

  it.each(['(a+)+$', '(a|aa)+$', '(a*)*b', '^(([a-z])+.)+[A-Z]([a-z])+$', '(x+x+)+y'])(
    '%s takes linear work',
    (pattern) => {
      const letter = pattern.includes('x') ? 'x' : 'a';
      const [short, long] = [
        stepsOf(pattern, `${letter.repeat(2_000)}!`),
        stepsOf(pattern, `${letter.repeat(20_000)}!`),
      ];
      expect(long).toBeLessThan(11 * short + 2_048);
    },
  );

  it('charges a class once per character, regardless of its size', () => {
    const text = 'a'.repeat(10_000);
    const steps = stepsOf('^[a]*$', text);
    expect(steps).toBeGreaterThanOrEqual(text.length);
    for (const set of [`[${'b'.repeat(100)}a]`, '\\pL', '(?i)[a]', '[[:word:]a-zA-Z]']) {
      expect(stepsOf(`^${set}*$`, text)).toBe(steps);
    }
  });

  it('charges for the work done on a long text, not for the pattern size', () => {
    const text = 'x'.repeat(100_000);
    expect(stepsOf('ready', text)).toBeGreaterThan(text.length);
    expect(stepsOf('"state":\\s*"(ready|idle)"', text)).toBeLessThan(3 * text.length);
    expect(stepsOf('^x.*', text)).toBeLessThan(20);
  });

  it.each([
    ['{3}', [3]],
    ['{1,3}', [1, 2, 3]],
    ['{3,}', [3, 4, 5]],
  ])('supports nested counts above 1000: (a{400})%s', (count, want) => {
    expect([0, 1, 2, 3, 4, 5].filter((n) => matches(`^(a{400})${count}$`, 'a'.repeat(400 * n)))).toEqual(want);
  });

  it('charges for every active state, even on a short text', () => {
    expect(stepsOf('(a?){1000}b', 'a')).toBeGreaterThan(2_000);
    expect(stepsOf('(a?){1000}b', 'a'.repeat(10))).toBeGreaterThan(20_000);
  });

  it('limits the pattern length', () => {
    expect(matches(`^${'a'.repeat(4095)}`, 'a'.repeat(4095))).toBe(true);
    expect(() => compilePattern(`^${'a'.repeat(4096)}`)).toThrow(PatternError);
    expect(() => compilePattern('{1'.repeat(500_000))).toThrow('longer than 4096 characters');
  });

  it('aborts when the charge callback throws', () => {
    const charge = () => {
      throw new Error('enough');
    };
    expect(() => matchesPattern(compilePattern('(a|b)*c'), 'ab'.repeat(10_000), charge)).toThrow('enough');
  });
});

describe('fuzz', () => {
  /** Only syntax with the same meaning in RE2 and JavaScript. */
  const pieces = ['a', 'b', 'c', '.', '[ab]', '[^a]', '\\w', '\\d', 'a*', 'b+', 'c?', 'a{1,2}', '|', '^', '$', '\\b'];
  const letters = ['a', 'b', 'c', '1', ' ', '\n'];

  it.each([1, 2, 3])('agrees with RegExp (seed %i)', (seed) => {
    const random = new Random(seed);
    const pick = (items: readonly string[]) => random.pick(items) as string;
    const text = (items: readonly string[], maxLength: number) =>
      Array.from({ length: random.below(maxLength) }, () => pick(items)).join('');
    for (let round = 0; round < 5_000; round += 1) {
      const part = () => text(pieces, 4);
      const pattern = random.chance(0.5) ? part() : `${part()}(${part()})${pick(['', '*', '+', '?', '{2}'])}${part()}`;
      const subject = text(letters, 8);
      expect([pattern, subject, matches(pattern, subject)]).toEqual([
        pattern,
        subject,
        new RegExp(pattern, 'u').test(subject),
      ]);
    }
  });

  it.each([4, 5])('throws only PatternError for random input (seed %i)', (seed) => {
    const random = new Random(seed);
    const characters = Array.from('ab01()[]{}*+?|\\^$.-:,<>!=PpQEdDxUims\u0000😀');
    for (let round = 0; round < 20_000; round += 1) {
      const pattern = Array.from({ length: 1 + random.below(14) }, () => random.pick(characters)).join('');
      try {
        expect(typeof matches(pattern, 'ab01(😀')).toBe('boolean');
      } catch (error) {
        if (!(error instanceof PatternError)) throw new Error(`seed ${seed}: ${pattern}`, { cause: error });
      }
    }
  });
});
