/**
 * Makes the stack traces of the bundled program name the source file and line. `--enable-source-maps` would keep every map
 * in memory. This reads a map when a new position is first printed, and keeps only that position.
 */
import { readFileSync } from 'node:fs';

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const DIGITS = Uint8Array.from({ length: 128 }, (_, code) => BASE64.indexOf(String.fromCharCode(code)));
const [COMMA, SEMICOLON] = [44, 59];

/** `folder` holds the bundle's files and their maps. */
export function mapStackTraces(folder: string): void {
  const format = Error.prepareStackTrace.bind(Error);
  const position = new RegExp(`(${RegExp.escape(folder)}[/\\\\][\\w.-]+\\.js):(\\d+):(\\d+)`, 'g');
  const known = new Map<string, string>();
  const toSource = (text: string, file: string, line: string, column: string): string =>
    known.getOrInsertComputed(text, () => findSource(file, Number(line), Number(column)) ?? text);
  Error.prepareStackTrace = (error, frames) => String(format(error, frames)).replace(position, toSource);
}

/** Lines and columns count from 1. The format is ECMA-426. `module.SourceMap` would first decode the whole map. */
function findSource(file: string, line: number, column: number): string | undefined {
  const { sources, mappings } = readMap(`${file}.map`);
  // The generated column, the source, and the line and column in it. Each is stored as a difference.
  const fields: [number, number, number, number, number] = [0, 0, 0, 0, 0];
  let found: string | undefined;
  for (let [at, current, field, value, shift] = [0, 1, 0, 0, 0]; at <= mappings.length && current <= line; at++) {
    const code = at < mappings.length ? mappings.charCodeAt(at) : SEMICOLON;
    if (code === COMMA || code === SEMICOLON) {
      if (current === line && field > 1 && (fields[0] < column || found === undefined))
        found = `${sources[fields[1]]}:${fields[2] + 1}:${fields[3] + 1}`;
      field = 0;
      if (code === SEMICOLON) [current, fields[0]] = [current + 1, 0];
      continue;
    }
    const digit = DIGITS[code] ?? 0;
    value |= (digit & 31) << shift;
    shift += 5;
    if (digit & 32) continue;
    fields[field] = (fields[field] ?? 0) + (value & 1 ? -(value >> 1) : value >> 1);
    field += 1;
    value = shift = 0;
  }
  return found;
}

function readMap(path: string): { sources: string[]; mappings: string } {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as { sources: string[]; mappings: string };
  } catch {
    // An error here would replace the one that is being printed.
    return { sources: [], mappings: '' };
  }
}
