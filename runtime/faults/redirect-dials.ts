/** Sends this process's outgoing TCP connections through other ports, where faults are injected. */
import net from 'node:net';

interface Target {
  readonly host?: string;
  readonly port?: number | string;
}

/** Sockets get an object, or from `net.connect` a marked array that begins with one. */
type Connect = (
  this: unknown,
  first: Target | [Target, ...unknown[]],
  ...rest: unknown[]
) => unknown;

/** From now on, a connection to `host:port` uses the port that `portFor` returns, if any. */
export function redirectDials(portFor: (address: string) => number | undefined): void {
  const redirected = (target: Target): Target => {
    const port = portFor(`${target.host ?? ''}:${target.port ?? ''}`);
    return port === undefined ? target : { ...target, port };
  };
  const prototype = net.Socket.prototype as unknown as { connect: Connect };
  const { connect } = prototype;
  prototype.connect = function (first, ...rest) {
    if (!Array.isArray(first)) return connect.call(this, redirected(first), ...rest);
    first[0] = redirected(first[0]);
    return connect.call(this, first, ...rest);
  };
}
