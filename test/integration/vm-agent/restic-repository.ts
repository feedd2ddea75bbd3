/** A repository on a real S3 server, and restic tasks that run on the host. Prepared files take the place of a VM. */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { TIME_LIMITS } from '../../../apps/restic/stall.ts';
import { runTask, type TaskOptions } from '../../../apps/restic/task.ts';
import type { StageDisks } from '../../../apps/vm-agent/restic/backup.ts';
import { vmTasks } from '../../../apps/vm-agent/restic/tasks.ts';
import type { OwnRetention, RetentionRule } from '../../../core/restic/protocol.ts';
import {
  type Maintenance,
  type ResticDirectories,
  type ResticReport,
  SOURCE_FILE,
  TASK_FILE,
} from '../../../core/restic/protocol.ts';
import { buildBinaries } from '../../../tools/devstack/build.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { S3_PREREQUISITES, type S3Server } from '../../../tools/devstack/s3.ts';
import { eventually } from '../../support/eventually.ts';
import { alterObject, requestObject, useS3 } from '../../support/s3.ts';
import { ROOT } from './small-storage.ts';

export const RESTIC_PREREQUISITES = [
  ...S3_PREREQUISITES,
  ROOT,
  onPath('qemu-img', 'disks'),
  onPath('curl', 'S3 requests'),
];
export const DISK_BYTES = 4 * 2 ** 20;
export const UUID = '11111111-2222-4333-8444-555555555555';
const PASSWORD = 'correct horse';

let server: S3Server;
let program: string;

export function useRestic() {
  const s3 = useS3();
  beforeAll(async () => {
    program = (await buildBinaries(['restic'], () => {})).restic;
    server = s3();
  });
  return s3;
}

export function freezeS3() {
  server.process.freeze();
  const resume = () => server.process.resume();
  onTestFinished(resume);
  return resume;
}

const createFolder = () => mkdtempSync(join(server.dir, 'test-'));

export function createFile(content: Buffer | string) {
  const path = join(createFolder(), 'file');
  writeFileSync(path, content, { mode: 0o755 });
  return path;
}

/** A qcow2 file whose first half is random. */
export async function createDisk() {
  const raw = createFile(Buffer.concat([randomBytes(DISK_BYTES / 2)], DISK_BYTES));
  await run('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', raw, `${raw}.qcow2`]);
  return `${raw}.qcow2`;
}

export function createDirectories(...dataDisks: string[]): ResticDirectories {
  const directories = {
    ...{ secret: createFolder(), podInfo: createFolder(), temporary: createFolder() },
    ...{ stage: createFolder(), state: createFolder(), dataDisks: createFolder() },
  };
  for (const name of dataDisks) mkdirSync(join(directories.dataDisks, name));
  return directories;
}

/** Returns a program that runs the shell script. It can call the real restic as $restic. */
export const wrapRestic = (script: string) => createFile(`#!/bin/sh\nrestic='${program}'\n${script}\n`);

export type RunOptions = Partial<TaskOptions> & {
  secret?: Record<string, string>;
  stageDisks?: StageDisks;
  start?: typeof runTask;
};

interface BackupOptions extends RunOptions {
  takenAt?: string;
  vm?: object;
  record?: object;
}

export class TestRepository {
  readonly path = randomUUID();
  readonly #credentials = { ...server.credentials, RESTIC_PASSWORD: PASSWORD };
  readonly #environment = { ...this.#credentials, PATH: process.env.PATH, RESTIC_REPOSITORY: server.url(this.path) };
  readonly url = server.url(this.path);
  /** What the tasks are told. */
  location: { url: string; virtualHostedStyle?: boolean; workloadIdentity?: boolean } = { url: this.url };
  id?: string;

  static async create() {
    const repository = new TestRepository();
    repository.id = (await repository.list({ mayInitialize: true })).repositoryId;
    return repository;
  }

  run(
    task: object,
    { directories = createDirectories(), secret, stageDisks, start = runTask, ...options }: RunOptions = {},
  ) {
    const json = JSON.stringify({ id: randomUUID(), ...this.location, repositoryId: this.id, ...task });
    for (const [name, value] of Object.entries({ ...this.#credentials, ...secret, [TASK_FILE]: json }))
      writeFileSync(join(directories.secret, name), `${value}\n`);
    const limits = { ...TIME_LIMITS, openMs: TIME_LIMITS.stallMs, lockMs: 0 };
    return start({ kinds: vmTasks(stageDisks), directories, program, limits, publish: async () => {}, ...options });
  }

  async list(task: object = {}, options?: RunOptions) {
    return succeeded(await this.run({ kind: 'List', mayInitialize: false, known: [], ...task }, options)).listing!;
  }

  maintain(known: string[], maintenance: Partial<Maintenance>, options?: RunOptions) {
    return this.list({ known, maintenance: { forget: [], protect: [], verify: false, ...maintenance } }, options);
  }

  /** `files` maps names in the snapshot to paths. */
  tryBackup(
    files: Record<string, string>,
    { takenAt = new Date().toISOString(), vm, record, ...options }: BackupOptions = {},
  ) {
    const directories = createDirectories();
    const source = join(directories.podInfo, SOURCE_FILE);
    writeFileSync(source, '');
    const identity = { namespace: 'team', name: 'db', uuid: UUID, mac: '02:00:00:00:00:02' };
    const recordedVm = { ...identity, manifest: '{}', claims: [], hasUserData: false, ...vm };
    return this.run(
      { kind: 'Backup', record: { backup: 'db-monday', vm: recordedVm, ...record } },
      {
        directories,
        async stageDisks({ stage }) {
          for (const [name, path] of Object.entries(files)) copyFileSync(path, join(stage, name));
          return { takenAt, files: Object.keys(files).map((name) => ({ name, virtualBytes: DISK_BYTES })) };
        },
        ...options,
        async publish(json) {
          if (JSON.parse(json).state === 'waiting') writeFileSync(source, '{"address":"127.0.0.1","details":""}');
          await options.publish?.(json);
        },
      },
    );
  }

  async backUp(files: Record<string, string>, options?: BackupOptions) {
    return succeeded(await this.tryBackup(files, options)).snapshot!.id;
  }

  restore(snapshot: string, directories: ResticDirectories, task: object = {}, options?: RunOptions) {
    const defaults = { kind: 'Restore', restoreId: 'first', snapshot, uuid: UUID, root: true, dataDisks: [] };
    return this.run({ ...defaults, ...task }, { directories, ...options });
  }

  restic(args: string[], input?: string) {
    return run(program, ['--no-cache', ...args], { env: this.#environment, input });
  }

  /** Starts a slow restic under another host name, as in another pod, and waits for its lock. */
  async lockAs(host: string, ...args: string[]): Promise<ChildProcess> {
    const before = this.objects('locks');
    const command = [program, '--no-cache', '--limit-download=8', '--limit-upload=8', ...args];
    const script = 'hostname "$0" && exec "$@"';
    const child = spawn('unshare', ['--uts', 'sh', '-c', script, host, ...command], {
      env: this.#environment,
      stdio: 'ignore',
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    await eventually('restic has its lock', () => this.objects('locks').some((lock) => !before.includes(lock)));
    return child;
  }

  /** The keys below a folder of the repository, from MinIO's files. */
  objects(folder = '.') {
    return globSync(`${folder}/**/xl.meta`, { cwd: join(server.dir, 'data/backups', this.path) })
      .map(dirname)
      .sort();
  }

  async alter(key: string, change: (content: Buffer) => Buffer) {
    await alterObject(server, `${this.path}/${key}`, change);
  }

  async read(key: string) {
    const file = createFile('');
    await this.#request(key, '--output', file);
    return readFileSync(file);
  }

  async delete(key: string) {
    await this.#request(key, '--request', 'DELETE');
  }

  #request(key: string, ...args: string[]) {
    return requestObject(server, `${this.path}/${key}`, ...args);
  }
}

export function succeeded(report: ResticReport) {
  expect(report.state, `${report.reason}: ${report.message}`).toBe('succeeded');
  return report;
}

export const isSameFile = (a: string, b: string) => readFileSync(a).equals(readFileSync(b));

/** For the snapshots that name no cluster. */
export const retentionOf = (rules: RetentionRule[]): OwnRetention => ({ rules, clusterUids: [], foreign: [] });
