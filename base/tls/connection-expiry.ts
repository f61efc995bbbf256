/**
 * TLS checks a certificate's dates only in the handshake. It goes by the system's clock, so this
 * does too, whatever clock a server was given.
 */
/* eslint-disable no-restricted-globals -- see above */
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { peerChainOf } from './peer-chain';
import { validityOf } from './validity';

/** A timer misses a step of the system's clock, and the time that a machine sleeps. */
const RECHECK_MS = 60_000;

/** Calls `expire` when the verified certificate at the other end expires, or at once if it has. */
export function onCertificateExpiry(socket: TLSSocket, expire: () => void): void {
  const [own] = socket.authorized ? peerChainOf(socket) : [];
  if (own === undefined) return;
  // A certificate is valid throughout its last second.
  const endMs = validityOf(new X509Certificate(own)).notAfterMs + 1_000;
  let timer: NodeJS.Timeout | undefined;
  const check = (): void => {
    const leftMs = endMs - Date.now();
    if (leftMs <= 0) expire();
    else timer = setTimeout(check, Math.min(leftMs, RECHECK_MS)).unref();
  };
  socket.once('close', () => clearTimeout(timer));
  check();
}
