/** Preloaded into a cluster's process, to send its TCP connections through the links. */
import net from 'node:net';
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { readLinkPort } from './routes';

interface Target {
  readonly host?: string;
  readonly port?: number | string;
}

/** `Socket.connect`. It gets an object, or from `net.connect` an array that begins with one. */
type Connect = (
  this: unknown,
  first: Target | [Target, ...unknown[]],
  ...rest: unknown[]
) => unknown;

const { values } = parseArgs({
  options: { 'data-dir': { type: 'string' }, name: { type: 'string' } },
  strict: false,
});

/** Reads the routes at each dial, because a member may have joined a moment ago. */
function redirected(target: Target): Target {
  const address = `${target.host ?? ''}:${target.port ?? ''}`;
  const port = readLinkPort(String(values['data-dir']), String(values.name), address);
  return port === undefined ? target : { ...target, port };
}

if (isMainThread) {
  const prototype = net.Socket.prototype as unknown as { connect: Connect };
  const { connect } = prototype;
  prototype.connect = function (first, ...rest) {
    if (!Array.isArray(first)) return connect.call(this, redirected(first), ...rest);
    first[0] = redirected(first[0]);
    return connect.call(this, first, ...rest);
  };
}
