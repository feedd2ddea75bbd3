/**
 * Splits a shell script into the words of its simple commands, including those in pipes, loops, functions and `$(...)`.
 * It runs and expands nothing: a variable stays as it is written, and a substitution becomes `$(...)`. It relies on
 * `sh -n` to refuse a script that is not valid.
 */

export interface Script {
  commands: string[][];
  /** The first command of each function. */
  functions: Map<string, string[]>;
}

const KEYWORDS = new Set(['!', '{', '}', 'if', 'then', 'elif', 'else', 'fi', 'while', 'until', 'do', 'done']);
const ASSIGNMENT = /^\w+=/;

/** Only the user's shell knows the value of such a word. */
export const isDynamic = (word: string): boolean => word.includes('$');

export function splitScript(text: string): Script {
  const reader = new ScriptReader(text);
  reader.readCommands();
  return reader;
}

class ScriptReader implements Script {
  readonly commands: string[][] = [];
  readonly functions = new Map<string, string[]>();
  #rest: string;
  #openFunction: string | undefined;
  /** The delimiter of the here-document that begins on the next line. */
  #delimiter: string | undefined;

  constructor(text: string) {
    this.#rest = text;
  }

  /** Reads to the end of the text, or to the parenthesis that closes a subshell or a substitution. */
  readCommands(): void {
    let words: string[] = [];
    while (this.#rest !== '' && !this.#take(/^\)/)) {
      if (this.#take(/^([ \t]+|\\\n|#.*)/) || this.#skipRedirection()) continue;
      if (this.#take(/^\(\)/)) this.#openFunction = words.pop();
      else if (this.#take(/^\(/)) this.readCommands();
      else if (/^[\n;&|]/.test(this.#rest)) {
        this.#addCommand(words);
        words = [];
        if (this.#take(/^./s) === '\n') this.#skipHereDocument();
      } else words.push(this.#readWord());
    }
    this.#addCommand(words);
  }

  #take(pattern: RegExp): string | undefined {
    const match = pattern.exec(this.#rest)?.[0];
    this.#rest = this.#rest.slice(match?.length);
    return match;
  }

  #addCommand(words: string[]): void {
    const start = words.findIndex((word) => !KEYWORDS.has(word) && !ASSIGNMENT.test(word));
    if (start < 0 || words[start] === 'for') return;
    this.commands.push(words.slice(start));
    if (this.#openFunction !== undefined) this.functions.set(this.#openFunction, words.slice(start));
    this.#openFunction = undefined;
  }

  #skipRedirection(): boolean {
    const operator = this.#take(/^\d?(<<|>>|>&|[<>]) */);
    if (operator === undefined) return false;
    const target = this.#readWord();
    if (operator.startsWith('<<')) this.#delimiter = target;
    return true;
  }

  #skipHereDocument(): void {
    if (this.#delimiter === undefined) return;
    const end = new RegExp(`^${RegExp.escape(this.#delimiter)}(\n|$)`);
    this.#delimiter = undefined;
    while (this.#rest !== '' && !this.#take(end)) {
      while (this.#rest !== '' && !this.#take(/^\n/)) this.#readCharacter();
    }
  }

  #readWord(): string {
    let word = '';
    while (/^[^\s;&|()<>]/.test(this.#rest)) {
      if (this.#take(/^"/)) {
        while (this.#rest !== '' && !this.#take(/^"/)) word += this.#readCharacter(/^\\["$\\\n]/);
      } else word += this.#take(/^'[^']*'/)?.slice(1, -1) ?? this.#readCharacter();
    }
    return word;
  }

  #readCharacter(escaped = /^\\./s): string {
    const arithmetic = this.#take(/^\$\(\(.*?\)\)/);
    if (arithmetic !== undefined) return arithmetic;
    if (!this.#take(/^\$\(/)) return this.#take(escaped)?.slice(1).replace('\n', '') ?? this.#take(/^./s) ?? '';
    this.readCommands();
    return '$(...)';
  }
}
