/**
 * Loopback ports for servers that start later, or restart. A TCP port cannot be held for another
 * process, so the UDP port of the same number stands for it: while this process lives, no other
 * test is given that number.
 */
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';
/** Below the ports that `keelson up` chooses, and those of outgoing connections. */
const PORTS = { first: 11_000, end: 18_000 } as const;
const ATTEMPTS_MAX = 1_000;
/** A long campaign would take all ports, so the oldest reservations end. */
const RESERVATIONS_MAX = 1_000;

const reservations: Socket[] = [];

/** Reserves free ports. */
export function freePorts(count: number): Promise<readonly number[]> {
  return Promise.all(Array.from({ length: count }, reservePort));
}

/** Reserves one, as `HOST:PORT`. */
export async function reserveAddress(): Promise<string> {
  return `${HOST}:${await reservePort()}`;
}

async function reservePort(): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const port = randomInt(PORTS.first, PORTS.end);
    const reservation = createSocket('udp4').unref();
    try {
      await once(reservation.bind(port, HOST), 'listening');
      const probe = createServer();
      await once(probe.listen(port, HOST), 'listening');
      await once(probe.close(), 'close');
      if (reservations.push(reservation) > RESERVATIONS_MAX) reservations.shift()?.close();
      return port;
    } catch (error) {
      reservation.close();
      if (attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
