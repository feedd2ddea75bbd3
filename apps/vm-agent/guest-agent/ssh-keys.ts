/**
 * Applies the edits of `spec.sshKeys` to the accounts to which cloud-init gives keys: the default user and root. The guest
 * agent runs as root and follows links, so it must not write to the home directories of other users.
 */
import { identifyKey, type SshKeysRequest } from '../../../core/compute-node/guest-agent.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { type Execute, fieldOf, GuestRefusal, itemsOf, unlessRefused } from './port.ts';

const USER_NAME = /^[a-z_][\w.-]{0,31}$/i;
/** Most images name their default user after their distribution, and the rest use one of these. */
const OTHER_DEFAULT_USERS = ['cloud-user', 'ec2-user'];
const REGULAR_UIDS = { first: 1000, last: 59_999 };
const MAX_OTHER_USERS = 32;
const MAX_FILE_BYTES = 64 * 1024;
/** What Windows and `ssh-keygen -C ''` leave at the end of a line. */
const COMMON_ENDINGS = ['', '\r', ' ', ' \r'];

interface Account {
  username: string;
  /** Of authorized_keys. Absent if the account or the file is missing or unreadable. */
  lines?: string[];
}

/** Returns the accounts that have the keys. It can be repeated after it was cut short. @throws AgentError */
export async function applySshKeys(execute: Execute, request: SshKeysRequest): Promise<string[]> {
  const { keys, removed } = request;
  const passwd = await readFile(execute, '/etc/passwd');
  const accounts = await readAccounts(execute, passwd);
  const known = new Set([...removed, ...keys.map((key) => identifyKey(key).id)]);
  // With `disable_root`, cloud-init gives root the keys behind an option that refuses the login. Those do not count.
  const holders = accounts.filter(({ lines }) => lines?.some((line) => known.has(identifyKey(line).id)));
  if (removed.length > 0 && holders.length === 0) await requireNoOtherHolder(execute, accounts, passwd, removed);
  const isRevoked = revocationTest(request);
  const add = async ({ username, lines = [] }: Account): Promise<string> => {
    const present = new Set(lines.map((line) => identifyKey(line).id));
    for (const key of keys.filter((each) => !present.has(identifyKey(each).id)))
      await execute('guest-ssh-add-authorized-keys', { username, keys: [key] });
    return username;
  };
  // The new keys come first, so that a failure locks nobody out.
  const users: string[] = [];
  for (const account of holders) users.push(await add(account));
  if (users.length === 0 && keys.length > 0) users.push(await addToFirst(accounts, add));
  // A refusal looks like a missing file. If there is still none, this passes the refusal on.
  if (removed.length > 0 && !accounts.some(({ lines }) => lines)) await readLines(execute, users[0] ?? 'root');
  const affected = accounts.filter(({ lines }) => lines?.some(isRevoked));
  for (const { username, lines = [] } of affected)
    await removeLines(execute, username, lines.filter(isRevoked), passwd);
  // The guest agent does not report a line that it has not found.
  for (const { username } of affected)
    if ((await readLines(execute, username)).some(isRevoked))
      throw new AgentError(
        'KeyNotRemoved',
        `A removed key is still in the authorized_keys of ${username}, and qemu-guest-agent cannot remove its line. Delete the line yourself`,
      );
  return keys.length > 0 ? users : [];
}

/**
 * The guest agent trims the lines that it returns, but removes only exact ones. Each removal replaces the file atomically.
 * Writing the other keys with `reset` would lose the file's comments, which the guest agent does not return.
 */
async function removeLines(execute: Execute, username: string, lines: string[], passwd = ''): Promise<void> {
  const home = passwd
    .split('\n')
    .find((entry) => entry.startsWith(`${username}:`))
    ?.split(':')[5];
  const file = home && (await readFile(execute, `${home}/.ssh/authorized_keys`));
  for (const line of new Set(lines)) {
    const exact = file?.split('\n').filter((each) => each.trim() === line) ?? [];
    const keys = new Set([...exact, ...COMMON_ENDINGS.map((ending) => line + ending)]);
    await execute('guest-ssh-remove-authorized-keys', { username, keys: [...keys] });
  }
}

/** The default user may have been guessed wrong. It would then keep a removed key, and another person would get the new ones. */
async function requireNoOtherHolder(
  execute: Execute,
  accounts: Account[],
  passwd: string | undefined,
  removed: string[],
): Promise<void> {
  const names = accounts.map(({ username }) => username);
  if (passwd === undefined && !accounts.some(({ username, lines }) => lines && username !== 'root'))
    throw new AgentError(
      'AccountUnknown',
      `qemu-guest-agent may not read /etc/passwd, and finds the earlier keys in none of the accounts ${names.join(', ')}`,
    );
  const others = listRegularUsers(passwd ?? '').filter((name) => !names.includes(name));
  for (const username of others.slice(0, MAX_OTHER_USERS)) {
    const lines = await readLines(execute, username).catch(unlessRefused);
    if (lines?.some((line) => removed.includes(identifyKey(line).id)))
      throw new AgentError(
        'AccountUnknown',
        `A removed key is in the account ${username}, which is not the guest's first user. Change the keys there yourself`,
      );
  }
}

/** A key that is gone from the spec loses its lines whatever their options. One whose options have changed loses the old line. */
function revocationTest({ keys, removed }: SshKeysRequest): (line: string) => boolean {
  const wanted = new Set(keys.map((key) => identifyKey(key).key));
  return (line) => {
    const { id, key } = identifyKey(line);
    return removed.includes(id) || (removed.includes(key) && !wanted.has(key));
  };
}

/** Only a write tells a missing account from one without keys. An account that has a file must not be passed over. */
async function addToFirst(accounts: Account[], add: (account: Account) => Promise<string>): Promise<string> {
  const [account, ...others] = accounts;
  return add(account!).catch((error) => {
    if (!(error instanceof GuestRefusal) || account!.lines || others.length === 0) throw error;
    return addToFirst(others, add);
  });
}

/** The likeliest default user is first, and root is last. */
async function readAccounts(execute: Execute, passwd: string | undefined): Promise<Account[]> {
  const distribution = fieldOf(await execute('guest-get-osinfo').catch(unlessRefused), 'id');
  const names = [listRegularUsers(passwd ?? '')[0], distribution, ...OTHER_DEFAULT_USERS, 'root'];
  const accounts: Account[] = [];
  for (const username of new Set(names)) {
    if (typeof username !== 'string' || !USER_NAME.test(username)) continue;
    accounts.push({ username, lines: await readLines(execute, username).catch(unlessRefused) });
  }
  return accounts;
}

async function readLines(execute: Execute, username: string): Promise<string[]> {
  const file = await execute('guest-ssh-get-authorized-keys', { username });
  return itemsOf(fieldOf(file, 'keys')).filter((line) => typeof line === 'string');
}

/** By UID. cloud-init and installers create the default user first, whatever its name. */
function listRegularUsers(passwd: string): string[] {
  const users = passwd.split('\n').map((line) => {
    const [name = '', , uid, , , , shell = ''] = line.split(':');
    return { name, uid: Number(uid), canLogIn: !/(nologin|false)$/.test(shell) };
  });
  return users
    .filter(({ uid, canLogIn }) => canLogIn && uid >= REGULAR_UIDS.first && uid <= REGULAR_UIDS.last)
    .toSorted((a, b) => a.uid - b.uid)
    .map(({ name }) => name)
    .filter((name) => USER_NAME.test(name));
}

/** Undefined if the guest blocks the commands for files, as RHEL does. */
async function readFile(execute: Execute, path: string): Promise<string | undefined> {
  const handle = await execute('guest-file-open', { path }).catch(unlessRefused);
  if (typeof handle !== 'number') return undefined;
  const content = await execute('guest-file-read', { handle, count: MAX_FILE_BYTES }).catch(unlessRefused);
  await execute('guest-file-close', { handle }).catch(unlessRefused);
  const base64 = fieldOf(content, 'buf-b64');
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64').toString() : undefined;
}
