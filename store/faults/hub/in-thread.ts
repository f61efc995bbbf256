/** The way to a hub for a member in the same thread. */
import { HubLine } from '../member/hub-line';
import type { FaultHub } from './hub';

/** Joins a member to the hub. */
export function joinInThread(hub: FaultHub): HubLine {
  // Not `queueMicrotask`, which fake timers replace.
  const later = (deliver: () => void): void => void Promise.resolve().then(deliver);
  const line: HubLine = new HubLine((message) => later(() => port.receive(message)));
  const port = hub.join((message) => later(() => line.receive(message)));
  return line;
}
