/** Small parts for benchmarks that start servers. */
import { parseAddress, systemRandom } from '../../base/node';
import { freeAddress } from '../../runtime/data-dir/data-directory';

/** Each is given once by a process: who asked before may not listen yet. */
const given = new Set<string>();

/** Ports of loopback that nobody uses now, nor gets by chance before a server takes them. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const { random } = systemRandom();
  const ports: number[] = [];
  while (ports.length < count) {
    const address = await freeAddress('127.0.0.1', random, given);
    given.add(address);
    ports.push(parseAddress(address)?.port ?? 0);
  }
  return ports;
}

/** Tries until it works; fails with the last error after `ms`. */
export async function waitFor(
  what: string,
  attempt: () => Promise<unknown>,
  ms = 120_000,
): Promise<void> {
  const deadline = Date.now() + ms;
  for (;;) {
    try {
      await attempt();
      return;
    } catch (error) {
      if (Date.now() > deadline) throw new Error(`Not within ${ms} ms: ${what}`, { cause: error });
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
