/**
 * Finds the snapshots that cannot be restored. A repair first takes all bad data out of restic's index. The next backup
 * then uploads that data again, and a snapshot is damaged for exactly as long as it needs data that the index lacks.
 * `restic repair snapshots` is never run, because it would make a disk with holes look good.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseJson } from '../../core/util/parse-json.ts';
import { AgentError } from '../agent-common/failure.ts';
import type { TaskContext } from './context.ts';
import { confirmAccess, hasMetBadData, readInventory } from './repository.ts';
import { EXIT, errorOf, type Restic } from './restic.ts';

interface CheckSummary {
  num_errors: number;
  broken_packs: string[] | null;
  suggest_repair_index: boolean;
}

interface Findings {
  count: number;
  brokenPacks: string[];
  /** restic stops at a damaged index, and reads no data. */
  hasBadIndex: boolean;
  errors: string;
}

/** restic saves a copy of each pack that it repairs, of about 16 MiB. */
const PACKS_PER_REPAIR = 32;

const unexplained = ({ errors }: Findings): AgentError =>
  new AgentError(
    'VerificationFailed',
    `The repository has errors that could affect any backup. Run restic check --read-data: ${errors}`,
  );

/** Reads back all data. Returns the damaged snapshots. @throws AgentError if others could be damaged too. */
export async function verify(context: TaskContext): Promise<string[]> {
  const structure = await repairStructure(context);
  const data = await check(context.restic, '--read-data');
  await repairPacks(data.brokenPacks, context);
  // Each broken pack adds one error. Any other is a pack that could not be downloaded.
  if (data.count > structure.count + data.brokenPacks.length) throw unexplained(data);
  return attribute(context.restic, data);
}

/** Like `verify`, but finds only missing data, and the damage that an earlier verification has met. */
export async function checkStructure(context: TaskContext): Promise<string[]> {
  return attribute(context.restic, await repairStructure(context));
}

/**
 * Takes missing and truncated files out of the index, and rebuilds a damaged index. It reads no other data, so an altered
 * pack stays. Only the changes need restic's exclusive lock, for which `lockFlag` waits.
 */
export async function repairBesideBackups(context: TaskContext, lockFlag: string): Promise<void> {
  const findings = await check(context.restic, '--no-lock');
  if (findings.count > 0) await repair(findings, context, lockFlag);
}

async function check(restic: Restic, ...flags: string[]): Promise<Findings> {
  const result = await restic.attempt(['check', ...flags]);
  const { code, stdout, errors } = result;
  if (code === EXIT.ok) return { count: 0, brokenPacks: [], hasBadIndex: false, errors };
  const summary = parseJson<CheckSummary>(stdout);
  if (code !== EXIT.failed || !summary?.num_errors) throw errorOf(result, 'VerificationFailed');
  const { num_errors, broken_packs, suggest_repair_index } = summary;
  return { count: num_errors, brokenPacks: broken_packs ?? [], hasBadIndex: suggest_repair_index, errors };
}

/** Returns the errors that remain. */
async function repairStructure(context: TaskContext): Promise<Findings> {
  const { restic } = context;
  const before = await check(restic);
  if (before.count === 0) return before;
  await repair(before, context);
  const after = await check(restic);
  if (after.hasBadIndex) throw unexplained(after);
  return after;
}

async function repair({ brokenPacks }: Findings, context: TaskContext, ...flags: string[]): Promise<void> {
  await confirmAccess(context.restic);
  // This saves the intact part of a truncated pack, which `repair index` would drop.
  await repairPacks(brokenPacks, context, ...flags);
  await context.restic.run(['repair', 'index', ...flags], { maxBytes: 0 });
}

async function repairPacks(packs: string[], { restic, directories }: TaskContext, ...flags: string[]): Promise<void> {
  for (let start = 0; start < packs.length; start += PACKS_PER_REPAIR) {
    const cwd = await mkdtemp(join(directories.temporary, 'packs-'));
    const batch = packs.slice(start, start + PACKS_PER_REPAIR);
    await restic.run(['repair', 'packs', ...flags, ...batch], { cwd, maxBytes: 0 });
    await rm(cwd, { recursive: true });
  }
}

async function attribute(restic: Restic, findings: Findings): Promise<string[]> {
  if (findings.count === 0) return [];
  const { ids, unloadable } = await readInventory(restic);
  const loadable = [...ids].filter((id) => !unloadable.includes(id));
  const damaged = [...unloadable, ...(await findLackingData(restic, loadable))];
  if (damaged.length > 0) {
    await confirmAccess(restic);
    return damaged;
  }
  // If no snapshot needed the bad data, the repair has removed every error.
  const remaining = await check(restic);
  if (remaining.count > 0) throw unexplained(remaining);
  return [];
}

/** `restic stats` fails if the index lacks data of any of the snapshots. Each run loads the whole index, so this bisects. */
async function findLackingData(restic: Restic, ids: string[]): Promise<string[]> {
  if (ids.length === 0) return [];
  if (!hasMetBadData(await restic.attempt(['stats', '--no-lock', '--mode=raw-data', ...ids]))) return [];
  if (ids.length === 1) return ids;
  const half = Math.ceil(ids.length / 2);
  return [...(await findLackingData(restic, ids.slice(0, half))), ...(await findLackingData(restic, ids.slice(half)))];
}
