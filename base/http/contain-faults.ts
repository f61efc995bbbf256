/**
 * Keeps a fault in one connection's handlers from ending the process. Node calls those handlers as
 * listeners of events, where nothing else could catch what they throw. So each server, socket,
 * request and stream gets an `emit` that logs the fault, and closes that connection.
 *
 * A failed assertion is not contained: it may be one of Raft or of the state, and must stop the
 * process (R95). Nor is a fault in a timer or a promise, unless it is passed to `failConnection`.
 */
import { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { InvariantError } from '../assert';
import type { Logger } from '../ports/logger';
import { describeThrown, toError } from '../thrown';

/** Is told of each fault. */
export type FaultLogger = Pick<Logger, 'error'>;

interface Connection {
  readonly socket: Duplex;
  readonly logger: FaultLogger;
  hasFailed: boolean;
}

const CONNECTION = Symbol('connection');

type Part = EventEmitter & { [CONNECTION]?: Connection };

/** What has arrived with the input that failed must not be handled after it. */
const INPUT_EVENTS = new Set<string | symbol>(['data', 'message', 'stream']);

/** For the servers that have no log. */
const WARNINGS: FaultLogger = {
  error: (message, fields) =>
    // eslint-disable-next-line no-restricted-globals -- the only output that every program has
    process.emitWarning(`keelson: ${message}: ${String(fields?.['cause'])}`),
};

/**
 * Contains the faults of a server's connections, with their requests and responses. A connection
 * that another server hands over keeps that one's logger.
 */
export function containFaults(server: EventEmitter, logger = WARNINGS): void {
  const emit = server.emit.bind(server);
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    const socket = socketOf(event, args[0]);
    if (socket === undefined) return emit(event, ...args);
    const connection = (socket as Part)[CONNECTION] ?? { socket, logger, hasFailed: false };
    if (connection.hasFailed) return true;
    for (const each of [socket, ...args]) if (each instanceof EventEmitter) join(each, connection);
    try {
      return emit(event, ...args);
    } catch (error) {
      failConnection(socket, error);
      return true;
    }
  };
}

/** Contains the faults of `part`, such as a WebSocket or a stream, as those of its `owner`. */
export function containWith<T extends EventEmitter>(part: T, owner: EventEmitter): T {
  const connection = (owner as Part)[CONNECTION];
  if (connection !== undefined) join(part, connection);
  return part;
}

function socketOf(event: string | symbol, subject: unknown): Duplex | undefined {
  if (event === 'connection' || event === 'secureConnection') return subject as Duplex;
  if (event === 'request' || event === 'upgrade') return (subject as IncomingMessage).socket;
  return undefined;
}

function join(part: Part, connection: Connection): void {
  if (part[CONNECTION] !== undefined) return;
  part[CONNECTION] = connection;
  part.emit = emitContained;
}

/** One function for all parts, so that a request costs no closure. */
function emitContained(this: Part, event: string | symbol, ...args: unknown[]): boolean {
  if (this[CONNECTION]?.hasFailed === true && INPUT_EVENTS.has(event)) return true;
  try {
    return (Object.getPrototypeOf(this) as Part).emit.call(this, event, ...args);
  } catch (error) {
    failConnection(this, error);
    return true;
  }
}

/** Handles what a connection's handler has thrown, also outside its events, as after a wait. */
export function failConnection(part: EventEmitter, error: unknown): void {
  const connection = (part as Part)[CONNECTION];
  if (connection === undefined || error instanceof InvariantError) throw error;
  const cause = toError(error).stack ?? describeThrown(error);
  connection.logger.error('closed a connection after an internal error', { cause });
  if (connection.hasFailed) return;
  connection.hasFailed = true;
  // Not inside the callbacks of Node's parsers, which closing would free.
  // eslint-disable-next-line no-restricted-globals -- a turn of the event loop, not a time
  setImmediate(() => connection.socket.destroy());
}
