/** A link that is slower than both of its ends. Tests count its bytes, never its time. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

/** Each step takes a millisecond, and at least one turn of the event loop. */
const STEP_BYTES = 16 * 1024;

/** Carries any number of connections. */
export class SlowLink {
  /** What it has delivered, in both directions. */
  bytes = 0;
  #onBytes: (() => void) | undefined;

  /** Joins two streams until one of them closes. */
  join(one: Duplex, other: Duplex): void {
    void this.#carry(one, other);
    void this.#carry(other, one);
  }

  /** Returns a port that leads to `port` until the end of the test. */
  async listen(t: { teardown(fn: () => unknown): void }, port: number): Promise<number> {
    const server = createServer({ noDelay: true }, (near) => {
      t.teardown(() => near.destroy());
      this.join(near, connect({ host: '127.0.0.1', port, noDelay: true }));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    server.unref();
    t.teardown(() => server.close());
    return (server.address() as AddressInfo).port;
  }

  /** Resolves once it has delivered so many bytes. */
  reached(bytes: number): Promise<void> {
    return new Promise((resolve) => {
      this.#onBytes = () => {
        if (this.bytes >= bytes) resolve();
      };
      this.#onBytes();
    });
  }

  /** Returns what it delivers until `call` has completed. */
  async bytesDuring(call: () => Promise<unknown>): Promise<number> {
    const before = this.bytes;
    await call();
    return this.bytes - before;
  }

  async #carry(from: Duplex, to: Duplex): Promise<void> {
    to.on('error', () => undefined).on('close', () => from.destroy());
    try {
      for await (const chunk of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < chunk.length && !to.destroyed; at += STEP_BYTES) {
          const step = chunk.subarray(at, at + STEP_BYTES);
          this.bytes += step.length;
          to.write(step);
          this.#onBytes?.();
          await sleep(1);
        }
      }
    } catch {
      // The other end learns of a reset as of a close.
    }
    to.destroy();
  }
}
