/** A folder in the place of a claim, and the restic tasks that it is mounted for. */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { runTask } from '../../../apps/restic/task.ts';
import { worldTasks } from '../../../apps/restic/worlds/tasks.ts';
import { WORLD_FOLDER } from '../../../core/restic/record.ts';
import { run } from '../../../tools/devstack/run.ts';
import {
  createDirectories,
  type RunOptions,
  succeeded,
  type TestRepository,
  UUID,
} from '../vm-agent/restic-repository.ts';

export const WORLD = {
  namespace: 'team',
  name: 'survival',
  uuid: UUID,
  size: '1Gi',
  accessModes: [],
  consistency: 'Stopped',
};

export class TestWorld {
  readonly #repository: TestRepository;
  readonly #options: RunOptions;
  readonly path: string;

  /** With `user`, the tasks run as that user and group. */
  constructor(repository: TestRepository, { user, ...folders }: { user?: number; temporary?: string } = {}) {
    const directories = { ...createDirectories(), ...folders };
    this.#repository = repository;
    this.#options = { kinds: worldTasks, directories, start: user === undefined ? undefined : startAs(user) };
    this.path = join(directories.temporary, WORLD_FOLDER);
    mkdirSync(this.path);
  }

  write(files: Record<string, string | Buffer>) {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.path, name)), { recursive: true });
      writeFileSync(join(this.path, name), content);
    }
    return this;
  }

  /** Each file's mode, owner, links and content, by its name in Latin-1. */
  describe(folder = '') {
    const toPath = (name: string) => Buffer.from(this.path + name, 'latin1');
    const files: Record<string, string> = {};
    for (const entry of readdirSync(toPath(folder), 'latin1')) {
      const name = `${folder}/${entry}`;
      const stats = lstatSync(toPath(name));
      files[name] = `${stats.mode.toString(8)} ${stats.uid}:${stats.gid}`;
      if (stats.isDirectory()) Object.assign(files, this.describe(name));
      if (stats.isSymbolicLink()) files[name] += ` ${readlinkSync(toPath(name))}`;
      if (stats.isFile())
        files[name] += ` ${stats.nlink} ${createHash('sha256')
          .update(readFileSync(toPath(name)))
          .digest('hex')}`;
    }
    return files;
  }

  tryBackup(task: object = {}, options?: RunOptions) {
    const record = { backup: 'monday', schedule: 'nightly', world: WORLD };
    return this.#repository.run({ kind: 'WorldBackup', record, ...task }, { ...this.#options, ...options });
  }

  async backUp(task?: object, options?: RunOptions) {
    return succeeded(await this.tryBackup(task, options)).snapshot!.id;
  }

  restore(snapshot: string, options?: RunOptions) {
    return this.#repository.run({ kind: 'WorldRestore', snapshot }, { ...this.#options, ...options });
  }
}

const startAs =
  (user: number): typeof runTask =>
  async ({ directories, limits, program }) => {
    const copy = join(directories.secret, 'restic');
    copyFileSync(program!, copy);
    for (const folder of [dirname(directories.secret), directories.secret]) chmodSync(folder, 0o755);
    chmodSync(directories.temporary, 0o777);
    const options = JSON.stringify({ user, directories, limits, program: copy });
    const output = await run(process.execPath, [join(import.meta.dirname, 'task-as-user.ts'), options]);
    return JSON.parse(output);
  };
