/** The exceptions to a model's promises. Each one is part of the product's promise, so docs/promises.md must list it. */
import { readFileSync } from 'node:fs';

/** The first cell of each row that gives a reason, with each link reduced to its text. */
function readExceptions(): string[] {
  const page = readFileSync(new URL('../../docs/promises.md', import.meta.url), 'utf8');
  const rows = page.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').matchAll(/^\|(.*)\| (?:Forced|Your choice|Trade-off): /gm);
  return [...rows].map(([, exception = '']) => exception);
}

export class Excuses<Name extends string> {
  /** The words of each excuse's row on that page. */
  readonly #table: Record<Name, string>;
  readonly #counts = new Map<string, number>();

  constructor(table: Record<Name, string>) {
    this.#table = table;
  }

  /** Call only once a promise would otherwise be broken. Returns whether any of the conditions holds, and counts the first. */
  apply(conditions: Partial<Record<Name, boolean | undefined>>): boolean {
    const [name] = Object.entries(conditions).find(([, holds]) => holds) ?? [];
    if (name !== undefined) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    return name !== undefined;
  }

  /** The names of the excuses that no row has. */
  listUndocumented(): string[] {
    const exceptions = readExceptions();
    const rows = Object.entries<string>(this.#table);
    return rows.filter(([, words]) => !exceptions.some((each) => each.includes(words))).map(([name]) => name);
  }

  /** One line for each excuse, with how often it has applied. */
  describeCounts(): string {
    return Object.keys(this.#table)
      .map((name) => `${String(this.#counts.get(name) ?? 0).padStart(7)}  ${name}`)
      .join('\n');
  }
}
