/** The `rcon` provider: sends one command to the remote console of the hook's pod. Its output is the result. */
import { consoleCommand } from '../../../core/hooks/places/text.ts';
import { templateRenderer } from '../../../core/hooks/template.ts';
import type { RconProvider } from '../../../crds/provider.ts';
import { untilAborted } from '../../../kubernetes/deadline.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { locateGame } from '../../players/ask-pod.ts';
import { describeTransportError } from '../http/transport-errors.ts';
import { adviseRotation, type Login } from '../logins.ts';
import { PasswordRefused, type RemoteConsole } from '../rcon/console.ts';
import { quake3 } from '../rcon/quake3.ts';
import { source } from '../rcon/source.ts';
import { teeworlds } from '../rcon/teeworlds.ts';
import { converse, formatAddress } from '../sockets/converse.ts';
import { findOwner, readTarget, resolveTarget } from './target.ts';
import { type MeasureProvider, ProviderError } from './types.ts';

const FIELD = 'provider.rcon';
const PASSWORD_FIELD = `${FIELD}.passwordSecretRef`;
const DEFAULT_TIMEOUT_SECONDS = 30;
/** Equals the response size limit of the HTTP providers. */
const MAX_OUTPUT_BYTES = 1_048_576;

const CONSOLES: Record<NonNullable<RconProvider['protocol']>, RemoteConsole> = {
  Source: source,
  Quake3: quake3,
  Teeworlds: teeworlds,
};

export const measureRcon: MeasureProvider<RconProvider> = async (rcon, context) => {
  const { ports, secrets, signal, args } = context;
  const { protocol = 'Source' } = rcon;
  const remote = CONSOLES[protocol];
  const field = { field: PASSWORD_FIELD, ref: rcon.passwordSecretRef };
  const offered = [[await secrets.read(field.field, field.ref)], [await secrets.readPrevious(field.field, field.ref)]];
  if (offered.flat().some((password) => remote.forbiddenInPassword.test(password))) {
    throw new ProviderError(PASSWORD_FIELD, `the password has a character that the protocol ${protocol} cannot send`);
  }
  // Not from the cache: a stale address could give the password to another pod.
  const game = resolveTarget(context, pods, FIELD);
  const pod = await readTarget(context, game);
  const address = locateGame(pod, 'port', rcon.port, await findOwner(context, game, pod));
  if ('problem' in address) throw new ProviderError(FIELD, address.problem);
  const command = templateRenderer(args)(rcon.command, consoleCommand);
  const timeoutMs = (rcon.timeoutSeconds || DEFAULT_TIMEOUT_SECONDS) * 1000;
  const target = { ...address, transport: remote.transport, maxBytes: MAX_OUTPUT_BYTES, timeoutMs };
  const send = ([password = '']: Login): Promise<string> => {
    // It may be one that the Secret no longer has.
    secrets.mask(password);
    const conversation = converse(ports.agents.guard, target, (wire) => remote.run(wire, password, command));
    return untilAborted(conversation.result, signal).finally(() => conversation.cancel());
  };
  try {
    const server = ports.logins.of({ ...address, podUid: pod.metadata.uid }, [field]);
    return { value: (await server.tryEach(offered, send)).trim() };
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof PasswordRefused)
      throw new ProviderError(PASSWORD_FIELD, `${error.message}. ${adviseRotation(field)}`);
    throw new ProviderError(FIELD, `${describeTransportError(error)} (${protocol} at ${formatAddress(address)})`);
  }
};
