/** Counts over RCON, and the rotation of a console's password. */
import { expect, test } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { createDeveloper, type Games } from './fixture.ts';
import { deploy, drainAroundPlayer, gameStatusOf, listPods, occupy, waitForPod } from './steps.ts';
import { DEPLOYMENT, type Fields, gamePort, hookTemplate, SET, WITH_FIELD, WITH_HOOK } from './workloads.ts';

const SECRET_KEY = { name: 'rcon', key: 'password' };
const PASSWORD = { name: 'PASSWORD', valueFrom: { secretKeyRef: SECRET_KEY } };

const setSecret = (developer: Commands, stringData: Record<string, string>) =>
  developer.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'rcon' }, stringData });

/** No game in Debian speaks Source RCON, so this serves one connection for DDNet, in the words of Factorio. */
const SOURCE_CONSOLE = String.raw`
# nc ignores SIGCHLD, which breaks the timeout of busybox.
timeout() { shift; "$@"; }
number() { dd bs=1 count=4 status=none | od -An -td4 | tr -d ' '; }
put() { printf "$(printf '\\%03o' $(($1 & 255)) $(($1 >> 8 & 255)) $(($1 >> 16 & 255)) $(($1 >> 24 & 255)))"; }
reply() { put $(($(printf %s "$3" | wc -c) + 10)); put "$1"; put "$2"; printf '%s\0\0' "$3"; }
while size=$(number) && [ -n "$size" ]; do
  id=$(number); type=$(number); text=$(dd bs=1 count=$((size - 8)) status=none | tr -d '\0')
  case $type in
    3) [ "$text" = "$PASSWORD" ] || { reply -1 2; exit; }; reply "$id" 2 ;;
    2) reply "$id" 0 "Online players ($(source players)):" ;;
    *) reply "$id" 0 ;;
  esac
done`;

const COUNTED_OVER_RCON: Fields = {
  spec: {
    replicas: 2,
    players: { protocol: 'RCON', port: 'rcon', command: '/players online count', passwordSecretRef: SECRET_KEY },
  },
  container: {
    command: ['bash', '-c', 'nc -ll -p 27015 -e bash -c "$CONSOLE" & exec DDNet-Server'],
    env: [PASSWORD, { name: 'CONSOLE', value: SOURCE_CONSOLE }],
    ports: [gamePort(8303), { name: 'rcon', containerPort: 27_015 }],
  },
};

const WITH_CONSOLE: Fields = {
  container: {
    args: ['ec_bindaddr 0.0.0.0; ec_port 8304; ec_password $(PASSWORD)'],
    env: [PASSWORD],
    ports: [gamePort(8303), { name: 'console', containerPort: 8304 }],
  },
};

const say = (name: string, text: string) => ({
  name,
  provider: { rcon: { protocol: 'Teeworlds', port: 'console', passwordSecretRef: SECRET_KEY, command: `say ${text}` } },
});
const WAIT = {
  interval: '2s',
  count: 2,
  successfulLimit: 1,
  exhaustedResult: 'Successful',
  successCondition: 'result == 0',
};
const POLITE_HOOK = hookTemplate({
  policy: 'Ordered',
  metrics: [
    say('announce', 'Restarting.'),
    { name: 'players', ...WAIT, provider: { players: {} } },
    say('save', 'Saving.'),
  ],
});

const waitForRestart = (developer: Commands, pod: Pod) =>
  waitForPod(
    developer,
    pod,
    'has restarted, and answers',
    (current) => gameStatusOf(current)?.restartCount === 1 && playerStateOf(current) === 'empty',
  );

const waitForCopy = (developer: Commands, { metadata }: Pod) =>
  developer.kubectl('wait', `secret/holdfast-server-${metadata.uid}`, '--for=create');

export function testPasswords(games: Games): void {
  test('after a rotation, a hook announces and saves with the password that the game has started with', async (context) => {
    const developer = await createDeveloper(games, context);
    await setSecret(developer, { password: 'first' });
    await developer.apply(POLITE_HOOK);
    const [pod] = await deploy(developer, SET, WITH_FIELD, WITH_HOOK, WITH_CONSOLE);
    const player = await occupy(games, developer, pod);
    await waitForCopy(developer, pod);
    await setSecret(developer, { password: 'second' });
    await developer.holdfast('restart', SET, '--in-place');
    await waitForRestart(developer, pod);
    expect(player.chat).toContain('Restarting.');
    // The game can be stopped before it has sent its last line to the player.
    const log = await developer.kubectl('logs', pod.metadata.name, '--previous');
    expect(log.match(/(?<=\*\*\* )(Restarting|Saving)\.$/gm)).toEqual(['Restarting.', 'Saving.']);
  });

  test('servers are counted over RCON through a rotation, and a drain waits for the player', async (context) => {
    const developer = await createDeveloper(games, context);
    await setSecret(developer, { password: 'first' });
    const [busy, empty] = await deploy(developer, DEPLOYMENT, COUNTED_OVER_RCON);
    const player = await occupy(games, developer, busy);
    await expect
      .poll(() => developer.holdfast('get', DEPLOYMENT))
      .toMatch(new RegExp(`${busy.metadata.name} +occupied +1 +Serving\\n${empty!.metadata.name} +empty +0`));

    for (const pod of [busy, empty!]) await waitForCopy(developer, pod);
    await setSecret(developer, { password: 'second' });

    // The admission server has never seen the old password.
    await drainAroundPlayer(games, developer, { busy, empty: empty!, player }, context);
    // The replacements have the new password.
    await games.admin.kubectl('uncordon', 'real-1');
    const readStates = async () => (await listPods(developer)).map(playerStateOf);
    await expect.poll(readStates).toEqual(['empty', 'empty']);
  });
}
