/**
 * Reads the API server's audit log. Expects the devstack's audit policy: level RequestResponse,
 * stage ResponseComplete, one JSON object per line.
 */
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { connectHistory } from './object-history.ts';
import { confirmWrites, isUnconfirmed } from './unconfirmed-writes.ts';
import type { AuditEvent } from './write-order.ts';

export { type AuditEvent, type CommittedWrite, orderWrites } from './write-order.ts';

/**
 * Reads the completed requests from a log and its rotated files (`audit-<time>.jsonl` for `audit.jsonl`). Ignores a
 * partial last line. With `namespacePrefix`, it reads only the requests in those namespaces, and those for nodes.
 * A write that is logged as a server error but was stored is returned as accepted. Finding that out needs the running stack.
 * @throws Error with the file and line number if any other line is not valid JSON.
 */
export async function readAuditLog(path: string, namespacePrefix?: string): Promise<AuditEvent[]> {
  const extension = extname(path);
  const stem = `${basename(path, extension)}-`;
  const rotated = (await readdir(dirname(path))).filter((name) => name.startsWith(stem) && name.endsWith(extension));
  const files = [...rotated.sort().map((name) => join(dirname(path), name)), path];
  const events: AuditEvent[] = [];
  for (const file of files) await readFileInto(events, file, namespacePrefix);
  if (!events.some(isUnconfirmed)) return events;
  const history = connectHistory(dirname(path));
  return await confirmWrites(events, history.readVersion).finally(history.close);
}

/** Streams the file, because the log of a long run exceeds the maximum string length. */
async function readFileInto(events: AuditEvent[], file: string, namespacePrefix?: string): Promise<void> {
  let lineNumber = 0;
  let parseError: Error | undefined;
  for await (const line of createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY })) {
    lineNumber++;
    // Only the last line may be invalid, since it may still be being written.
    if (parseError) throw parseError;
    // Parsing is most of the cost, and a shared log has every file's writes.
    if (namespacePrefix && !line.includes(`"namespace":"${namespacePrefix}`) && !line.includes('"resource":"nodes"'))
      continue;
    try {
      const event = JSON.parse(line) as AuditEvent;
      if (event.stage === 'ResponseComplete') events.push(event);
    } catch (cause) {
      parseError = new Error(`${file}:${lineNumber} is not valid JSON: ${line.slice(0, 120)}`, { cause });
    }
  }
}
