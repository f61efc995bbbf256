/** Keeps the connections of the etcd API free of removed members' certificates (S89). */
import type { Socket } from 'node:net';
import { certifiedNamesOf } from '../../base/tls';
import type { Withdrawals } from '../../store/replica/withdrawal/withdrawals';

const admitted = new WeakSet<Socket>();

/** Whether a connection may be served. It is destroyed if its certificate is withdrawn later. */
export function admitsSocket(withdrawals: Withdrawals | undefined, socket: Socket): boolean {
  if (withdrawals === undefined) return true;
  if (socket.destroyed) return false;
  if (admitted.has(socket)) return true;
  const release = withdrawals.admit(certifiedNamesOf(socket), () => socket.destroy());
  if (release === undefined) return false;
  admitted.add(socket.once('close', release));
  return true;
}
