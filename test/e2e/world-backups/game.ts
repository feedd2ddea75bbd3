import { isActive, isReady } from '../../../core/pods/predicates.ts';
import { PLAYERS_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';

/** The one server of a namespace. */
export class World {
  readonly #user: Commands;

  constructor(user: Commands) {
    this.#user = user;
  }

  async findPod(): Promise<Pod | undefined> {
    const { items } = await this.#user.get('pods', '--selector=app=world');
    return (items as Pod[]).find(
      (pod) => isActive(pod) && isReady(pod) && pod.metadata.labels?.[PLAYERS_LABEL] !== 'starting',
    );
  }

  async run(script: string, pod?: Pod): Promise<string> {
    const { metadata } = pod ?? (await eventually('a server runs', () => this.findPod()));
    return (await this.#user.kubectl('exec', metadata.name, '--container=game', '--', 'sh', '-c', script)).trim();
  }

  /** Resolves to its version, the state in which it has found its world, and what was built there. */
  waitForServer(after?: Pod): Promise<{ pod: Pod; loaded: string }> {
    return eventually('the next server has loaded its world', async () => {
      const pod = await this.findPod();
      if (pod?.metadata.labels?.[PLAYERS_LABEL] === undefined || pod.metadata.uid === after?.metadata.uid)
        return undefined;
      const loaded = await this.run('cat /dev/shm/loaded /data/built', pod);
      return { pod, loaded: loaded.replaceAll('\n', ' ') };
    });
  }

  async setPlayers(count: number): Promise<void> {
    await this.run(`echo ${count} > /dev/shm/players`);
    const isCounted = async () => (await this.findPod())?.metadata.labels?.[PLAYERS_LABEL] === 'occupied';
    if (count > 0) await eventually('the player is counted', isCounted);
  }

  build = (what: string): Promise<string> => this.run(`echo ${what} >> /dev/shm/memory`);

  waitForBackup(what: string, matches: (backup: ComputeNodeBackup) => unknown): Promise<ComputeNodeBackup> {
    return eventually(what, async () =>
      ((await this.#user.get('computenodebackups')).items as ComputeNodeBackup[]).find(matches),
    );
  }
}
