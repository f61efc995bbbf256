/** Helpers for tests and benchmarks that start servers. */
import { parseAddress, systemRandom } from '../../../base/node';
import { freeAddress } from '../../../runtime/data-dir/data-directory';

/** Ports already handed out. None is reused, because its server may not be listening yet. */
const given = new Set<string>();

/** Free loopback ports that the OS will not assign by chance before a server binds them. */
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

/** Retries until it succeeds; fails with the last error after `ms`. */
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
