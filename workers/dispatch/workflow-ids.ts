/** Converts between objects and the IDs of their workflows, `<kind>/<namespace>/<name>[/<suffix>]`. */
import type { ObjectKey } from '../../workflows/ids.ts';

/** Accepts only what can be part of an object's name, because an ID can come from an annotation. */
const ID_PATTERN = /^(\w+)\/([\w-]{1,63})\/([\w.~-]{1,253})(?:\/(\w+))?$/;

export class WorkflowIds<Kind extends string = string> {
  readonly #kinds: readonly Kind[];
  readonly #suffix: string | undefined;
  /** One of the functions in workflows/ids.ts. */
  readonly format: (key: ObjectKey) => string;

  constructor(kinds: readonly Kind[], format: (key: ObjectKey) => string, suffix?: string) {
    this.#kinds = kinds;
    this.#suffix = suffix;
    this.format = format;
  }

  /** Returns undefined for the ID of any other workflow. A long name stays shortened: see `restoreName`. */
  parse(id: string): (ObjectKey & { kind: Kind }) | undefined {
    const [, prefix, namespace = '', name = '', suffix] = ID_PATTERN.exec(id) ?? [];
    const kind = this.#kinds.find((each) => each.toLowerCase() === prefix);
    return kind === undefined || suffix !== this.#suffix ? undefined : { kind, namespace, name };
  }

  has(id: string): boolean {
    return this.parse(id) !== undefined;
  }
}
