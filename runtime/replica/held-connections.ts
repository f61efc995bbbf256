/**
 * Keeps gRPC connections unanswered until the member serves, as etcd does. After each connection
 * that is closed, a client waits 1.6 times longer, up to two minutes, so it would come back late.
 * An unanswered one never becomes ready, so a client with several endpoints uses the others.
 */
import type { Socket } from 'node:net';
import { failConnection } from '../../base/http/contain-faults';
import type { Cancel, Clock } from '../../base/ports/clock';

/** The bounds of {@link HeldConnections}. */
export const HELD_LIMITS = {
  /** Further connections are closed. */
  connectionsMax: 1_000,
  /** Ends the wait of a client without a connect timeout. gRPC's own is 20 s. */
  heldMsMax: 30_000,
  /** Reading pauses here. It only serves to notice a client that leaves. */
  bytesMax: 16 * 1024,
  pollMs: 50,
} as const;

/** The connections that wait. */
export class HeldConnections {
  readonly #clock: Clock;
  readonly #taker: () => ((socket: Socket) => void) | undefined;
  /** With the function that leaves each as it came. */
  readonly #held = new Map<Socket, () => void>();
  #cancelPoll: Cancel | undefined;
  #isClosed = false;

  /** `taker` returns what takes connections, or undefined while they have to wait. */
  constructor(clock: Clock, taker: () => ((socket: Socket) => void) | undefined) {
    this.#clock = clock;
    this.#taker = taker;
  }

  /** Passes a connection on, at once or later, or closes it. */
  accept(socket: Socket): void {
    const take = this.#taker();
    if (take !== undefined) take(socket);
    else if (this.#isClosed || this.#held.size >= HELD_LIMITS.connectionsMax) socket.destroy();
    else this.#hold(socket);
  }

  /** Closes those that wait, and holds no more. */
  close(): void {
    this.#isClosed = true;
    this.#cancelPoll?.();
    for (const socket of this.#held.keys()) this.#drop(socket);
  }

  #hold(socket: Socket): void {
    let received = Buffer.alloc(0);
    const read = (): void => {
      while (received.length < HELD_LIMITS.bytesMax) {
        const chunk = socket.read() as Buffer | null;
        if (chunk === null) return;
        received = Buffer.concat([received, chunk]);
      }
    };
    const drop = (): void => this.#drop(socket);
    const cancelTimeout = this.#clock.after(HELD_LIMITS.heldMsMax, drop);
    socket.on('readable', read).on('end', drop).on('close', drop).on('error', drop);
    this.#held.set(socket, () => {
      this.#held.delete(socket);
      cancelTimeout();
      socket.off('readable', read).off('end', drop).off('close', drop).off('error', drop);
      if (!socket.destroyed) socket.unshift(received);
    });
    this.#cancelPoll ??= this.#clock.after(HELD_LIMITS.pollMs, () => this.#poll());
  }

  #drop(socket: Socket): void {
    socket.destroy();
    this.#held.get(socket)?.();
  }

  #poll(): void {
    this.#cancelPoll = undefined;
    if (this.#held.size === 0) return;
    const take = this.#taker();
    if (take === undefined) {
      this.#cancelPoll = this.#clock.after(HELD_LIMITS.pollMs, () => this.#poll());
      return;
    }
    for (const [socket, release] of this.#held) {
      release();
      try {
        take(socket);
      } catch (error) {
        failConnection(socket, error);
      }
    }
  }
}
