/**
 * The protocols of `exec` and `attach`. Version 3 added terminal sizes, 4 a Status with the exit
 * code, and 5 a way to end the input over a WebSocket.
 */
import { abortable } from '../../../base/async/abortable';
import { Condition } from '../../../base/async/condition';
import type { Clock } from '../../../base/ports/clock';
import type { JsonObject } from '../../machinery/object';
import { internalError } from '../../machinery/status';
import type { Channel } from './channel';
import type { StreamService, Upgraded } from './negotiate';
import type { ClientStreams, TerminalSize } from './pod-access';
import { serveSpdy } from './spdy';
import { webSocketChannels } from './websocket-channels';

/** In the order of their numbers on a WebSocket. */
const NAMES = ['stdin', 'stdout', 'stderr', 'error', 'resize'] as const;
type Name = (typeof NAMES)[number];
type Channels = Partial<Record<Name, Channel>>;

const STREAM_CREATION_MS_MAX = 30_000;
const SIZE_LENGTH_MAX = 256;

/** The standard streams that `PodExecOptions` or `PodAttachOptions` ask for. */
export function wantedStreams({ stdin, stdout, stderr, tty }: JsonObject): readonly Name[] {
  const flags = [stdin, stdout, tty !== true && stderr];
  return NAMES.filter((_, index) => flags[index] === true);
}

const ENDED = 'the server is stopping, or the token is no longer valid';

/** `run` resolves with the exit code. */
export function remoteCommand(
  options: JsonObject,
  clock: Clock,
  run: (client: ClientStreams) => Promise<number>,
): StreamService {
  const isTerminal = options['tty'] === true;
  async function serve(upgraded: Upgraded): Promise<void> {
    const { isSpdy, protocol, signal } = upgraded;
    const version = Number(/^v(\d)/.exec(protocol)?.[1] ?? 1);
    const names: Name[] = [...wantedStreams(options), 'error'];
    if (isTerminal && (!isSpdy || version >= 3)) names.push('resize');
    const channels = isSpdy ? await spdyChannels(upgraded, names, clock) : open(upgraded, names);
    const { stdin, stdout, stderr, error, resize } = channels;
    for (const each of [stdout, stderr, error]) each?.resume();
    const onResize = isTerminal ? followSizes(resize) : undefined;
    const running = names.every((name) => name in channels)
      ? run({ stdin, stdout, stderr, onResize, signal })
      : Promise.reject(new Error('timed out waiting for client to create streams'));
    // Clients take an end without a status for a success.
    const status = await abortable(running, signal).then(exitStatus, (cause: unknown) => {
      const message = signal.aborted ? ENDED : (cause as Error).message;
      return internalError(message).status;
    });
    // The command may still be reading what a client sent before it left.
    const dropInput = (): void => void stdin?.finish();
    running.then(dropInput, dropInput);
    await Promise.all([stdout?.finish(), stderr?.finish(), resize?.finish()]);
    await error?.finish(version >= 4 ? JSON.stringify(status) : status.message);
  }
  const versions = (...prefixes: string[]) => prefixes.map((each) => `${each}channel.k8s.io`);
  return {
    websocket: [...versions('v5.', 'v4.', 'v4.base64.', '', 'base64.'), ''],
    spdy: versions('v4.', 'v3.', 'v2.', ''),
    serve,
  };
}

function open({ connection, protocol }: Upgraded, names: readonly Name[]): Channels {
  const openChannel = webSocketChannels(connection, protocol);
  const channels: Channels = {};
  for (const name of names) channels[name] = openChannel(NAMES.indexOf(name));
  // k8s: an empty message tells the client that the connection is ready.
  (channels.stdout ?? channels.stderr ?? channels.error)?.write('');
  return channels;
}

/** Waits for the client to open the named channels. Some are missing if it takes too long. */
async function spdyChannels(
  { connection, signal }: Upgraded,
  names: readonly Name[],
  clock: Clock,
): Promise<Channels> {
  const channels: Channels = {};
  const opened = new Condition();
  void serveSpdy(connection, ({ headers, channel }) => {
    const name = names.find((each) => each === headers.get('streamtype'));
    if (name === undefined || name in channels) void channel.finish();
    else channels[name] = channel;
    opened.notify();
  });
  const timeout = { clock, ms: STREAM_CREATION_MS_MAX };
  await opened.until(() => names.every((name) => name in channels), signal, timeout);
  return channels;
}

/** The channel carries flat JSON objects without a separator, and with names in any case. */
function followSizes(channel: Channel | undefined): ClientStreams['onResize'] {
  let latest: TerminalSize | undefined;
  let listener: ((size: TerminalSize) => void) | undefined;
  let rest = '';
  channel?.on('data', (chunk: Buffer) => {
    const texts = (rest + chunk.toString()).split('}');
    rest = texts.pop()?.slice(-SIZE_LENGTH_MAX) ?? '';
    const last = texts.at(-1);
    if (last === undefined) return;
    const field = (name: string): number =>
      Number(new RegExp(`"${name}"\\s*:\\s*(\\d{1,5})`, 'i').exec(last)?.[1] ?? 0);
    latest = { width: field('width'), height: field('height') };
    listener?.(latest);
  });
  return (given) => {
    listener = given;
    if (latest !== undefined) given(latest);
  };
}

function exitStatus(code: number): JsonObject & { readonly message?: string } {
  if (code === 0) return { metadata: {}, status: 'Success' };
  return {
    metadata: {},
    status: 'Failure',
    message: `command terminated with non-zero exit code: command terminated with exit code ${code}`,
    reason: 'NonZeroExitCode',
    details: { causes: [{ reason: 'ExitCode', message: String(code) }] },
  };
}
