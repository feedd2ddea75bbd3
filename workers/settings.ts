/** The building blocks of a setting: a flag with its environment variable, help text and validation. */
import { z } from 'zod';

export interface Setting {
  /** Includes the leading dashes: `--write-qps`. */
  flag: string;
  env: string;
  /** Placeholder for the value in `--help`. Absent for a boolean flag. */
  value?: string;
  help: string;
  fallback: string;
  schema: z.ZodType;
}

export const integerBetween = (minimum: number, maximum: number) =>
  z
    .string()
    .regex(/^\d+$/, { error: 'must be a whole number' })
    .transform(Number)
    .refine((value) => value >= minimum && value <= maximum, { error: `must be between ${minimum} and ${maximum}` });

/** Schema of a comma-separated list. An empty string is an empty list. */
export const listOf = <T>(parse: (item: string) => T | undefined, error: string) =>
  z.string().transform((text, context) => {
    const items = text.split(',').map((item) => item.trim());
    const parsed = items.filter((item) => item !== '').map((item) => ({ item, value: parse(item) }));
    const invalid = parsed.find(({ value }) => value === undefined);
    if (invalid !== undefined) context.addIssue({ code: 'custom', message: `${invalid.item} ${error}`, input: text });
    return parsed.map(({ value }) => value);
  });

export const listenAddress = z
  .string()
  .regex(/^(\[[0-9a-fA-F:]+\]|[^:]*):\d{1,5}$/, { error: 'must be host:port' })
  .transform((text) => ({ host: parseHost(text), port: Number(text.slice(text.lastIndexOf(':') + 1)) }))
  .refine(({ port }) => port < 65_536, { error: 'must have a port below 65536' });

function parseHost(listen: string): string {
  return listen.slice(0, listen.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

export const booleanValue = z
  .enum(['true', 'false'], { error: 'must be true or false' })
  .transform((text) => text === 'true');

export function setting(
  flag: string,
  value: string | undefined,
  fallback: string,
  schema: z.ZodType,
  help: string,
): Setting {
  const env = `HOLDFAST_${flag.slice(2).replaceAll('-', '_').toUpperCase()}`;
  return { flag, env, value, help, fallback, schema };
}
