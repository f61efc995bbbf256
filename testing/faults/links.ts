/**
 * The network between the processes of the cluster. What one dials goes through a relay here, and
 * each direction between two processes has conditions of its own. TCP loses nothing: a lost packet
 * is one that comes late. So what a direction holds back arrives when it flows again, if the
 * connection still lives by then.
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { containFaults } from '../../base/http/contain-faults';
import { Relay, reset, type Flow } from './relay';

/** One direction between two processes, by name. */
export interface Direction {
  readonly from: string;
  readonly to: string;
}

const CLEAR: Flow = { isHeld: false, delayMs: 0, bytesPerSecond: Infinity };

interface Imposed {
  readonly directions: readonly Direction[];
  readonly flow: Partial<Flow>;
}

/** A connection through the relay: what its dialler sends, and what it gets. */
interface Connection {
  readonly dialler: string;
  readonly listener: string;
  readonly near: Socket;
  readonly far: Socket;
  readonly out: Relay;
  readonly back: Relay;
}

/** All links of a cluster. */
export class Links {
  readonly #servers = new Map<string, Server>();
  readonly #connections = new Set<Connection>();
  readonly #imposed = new Set<Imposed>();

  /**
   * Opens a relay from `dialler` to the address of `listener`, and returns the port to dial. A
   * function is asked for the address of each connection.
   */
  async open(dialler: string, listener: string, address: string | (() => string)): Promise<number> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) =>
      this.#relay(dialler, listener, near, typeof address === 'string' ? address : address()),
    );
    containFaults(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    this.#servers.set(`${dialler} ${listener}`, server);
    return (server.address() as AddressInfo).port;
  }

  /** Changes some directions until the function returned is called. Several changes add up. */
  impose(directions: readonly Direction[], flow: Partial<Flow>): () => void {
    const imposed = { directions, flow };
    this.#imposed.add(imposed);
    this.#changed();
    return () => {
      this.#imposed.delete(imposed);
      this.#changed();
    };
  }

  /** Ends all connections between two processes; they may dial again. */
  reset(one: string, other: string): void {
    for (const { near, far } of this.#between(one, other)) {
      reset(near);
      reset(far);
    }
  }

  /** Resets only the listener's side of two processes' connections: the dialler waits forever. */
  halfOpen(one: string, other: string): void {
    for (const { far, out, back } of this.#between(one, other)) {
      out.forget();
      back.forget();
      reset(far);
    }
  }

  /** Closes the relay ports to and from a process that has left the cluster. */
  closeTo(listener: string): void {
    for (const [name, server] of this.#servers) {
      if (!name.split(' ').includes(listener)) continue;
      server.close();
      this.#servers.delete(name);
    }
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
    for (const { near, far } of this.#connections) {
      near.destroy();
      far.destroy();
    }
  }

  #between(one: string, other: string): Connection[] {
    return [...this.#connections].filter(
      ({ dialler, listener }) =>
        (dialler === one && listener === other) || (dialler === other && listener === one),
    );
  }

  #relay(dialler: string, listener: string, near: Socket, address: string): void {
    const at = address.lastIndexOf(':');
    const host = address.slice(0, at);
    const port = Number(address.slice(at + 1));
    const far = connect({ host, port, allowHalfOpen: true, noDelay: true });
    const flow = (from: string, to: string) => (): Flow => this.#flow(from, to);
    const connection: Connection = {
      dialler,
      listener,
      near,
      far,
      out: new Relay(near, far, flow(dialler, listener)),
      back: new Relay(far, near, flow(listener, dialler)),
    };
    this.#connections.add(connection);
    const closed = (): void => {
      if (near.destroyed && far.destroyed) this.#connections.delete(connection);
    };
    near.once('close', closed);
    far.once('close', closed);
  }

  #flow(from: string, to: string): Flow {
    let flow = CLEAR;
    for (const { directions, flow: change } of this.#imposed) {
      if (!directions.some((each) => each.from === from && each.to === to)) continue;
      flow = {
        isHeld: flow.isHeld || change.isHeld === true,
        delayMs: flow.delayMs + (change.delayMs ?? 0),
        bytesPerSecond: Math.min(flow.bytesPerSecond, change.bytesPerSecond ?? Infinity),
      };
    }
    return flow;
  }

  #changed(): void {
    for (const { out, back } of this.#connections) {
      out.flush();
      back.flush();
    }
  }
}
