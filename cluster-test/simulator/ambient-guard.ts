/**
 * Makes real clocks, randomness, files and sockets throw while a seed runs, because using them
 * would make the run impossible to replay. The simulator's own event loop keeps the `setImmediate`
 * that it captured earlier.
 */
import crypto from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';

interface Door {
  readonly holder: object;
  readonly name: string;
}

const DOORS: readonly Door[] = [
  { holder: Math, name: 'random' },
  { holder: Date, name: 'now' },
  { holder: performance, name: 'now' },
  { holder: globalThis, name: 'setTimeout' },
  { holder: globalThis, name: 'setInterval' },
  { holder: globalThis, name: 'setImmediate' },
  { holder: process, name: 'nextTick' },
  { holder: process, name: 'hrtime' },
  { holder: crypto.webcrypto, name: 'getRandomValues' },
  { holder: crypto.webcrypto, name: 'randomUUID' },
  { holder: crypto, name: 'randomBytes' },
  { holder: crypto, name: 'randomUUID' },
  { holder: crypto, name: 'randomInt' },
  ...doorsOf(fs),
  ...doorsOf(fs.promises),
  { holder: net, name: 'connect' },
  { holder: net, name: 'createConnection' },
  { holder: net, name: 'createServer' },
  { holder: net.Server.prototype, name: 'listen' },
  { holder: net.Socket.prototype, name: 'connect' },
];

/** Every function of a module, except classes. */
function doorsOf(holder: object): Door[] {
  return Object.entries(holder)
    .filter(([name, value]) => typeof value === 'function' && /^[a-z]/.test(name))
    .map(([name]) => ({ holder, name }));
}

/** Runs `work` with all ambient sources disabled. `onUse` gets the name of any that is called. */
export async function withoutAmbient<T>(
  onUse: (what: string) => void,
  work: () => Promise<T>,
): Promise<T> {
  // An ES module that imports `node:process` opens the standard input, which takes further ticks.
  await nextTurn();
  using undo = new DisposableStack();
  for (const { holder, name } of DOORS) {
    const before = Object.getOwnPropertyDescriptor(holder, name);
    const refuse = (): never => {
      onUse(name);
      throw new Error(`Cannot use ${name} in a simulation: it is not deterministic`);
    };
    Object.defineProperty(holder, name, { value: refuse, configurable: true, writable: true });
    undo.defer(() => {
      if (before === undefined) Reflect.deleteProperty(holder, name);
      else Object.defineProperty(holder, name, before);
    });
  }
  const RealDate = globalThis.Date;
  globalThis.Date = new Proxy(RealDate, {
    construct(target, values: unknown[]) {
      if (values.length === 0) onUse('new Date');
      return Reflect.construct(target, values) as object;
    },
  });
  undo.defer(() => (globalThis.Date = RealDate));
  return await work();
}
