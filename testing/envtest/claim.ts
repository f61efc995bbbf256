/** The API server's side of the claim that `placeholder.ts` describes. */
import type { IncomingMessage } from 'node:http';
import { CommandError } from '../../base/failure';
import { sendRequest } from '../../base/node/network/http-request';
import { delay, type Clock } from '../../base/ports/clock';
import { CLAIM_PATH, PERSISTENT_HINT } from './placeholder';

/** A claimed placeholder. */
export interface Claim {
  /** Resolves when the placeholder has stopped. */
  readonly lost: Promise<void>;
  /** Lets another API server claim it. Only for one that never became ready. */
  release(): Promise<void>;
  close(): void;
}

/**
 * The timeout of a claim. Some harnesses start both programs at once. The Go harness gives up after
 * 20 s.
 */
const WAIT_MS = 15_000;
const RETRY_MS = 25;

/** Returns undefined if the servers are a real store. Throws if the placeholder is taken. */
export async function claimPlaceholder(
  etcdServers: readonly string[],
  clock: Clock,
): Promise<Claim | undefined> {
  const [url = ''] = etcdServers;
  if (etcdServers.length > 1 || !url.startsWith('http:')) return undefined;
  const response = await sendClaim(url, clock);
  if (response.statusCode === 409) {
    throw new CommandError(
      `Another API server has used the etcd stand-in at ${url} and kept the data in its own ` +
        `memory. ${PERSISTENT_HINT}`,
    );
  }
  if (response.statusCode !== 201) return undefined;
  return {
    lost: new Promise((resolve) => response.once('close', resolve)),
    release: async () => {
      // A placeholder that is gone needs no release.
      await send('DELETE', url, clock).catch(() => undefined);
    },
    close: () => response.destroy(),
  };
}

async function sendClaim(url: string, clock: Clock): Promise<IncomingMessage> {
  const deadlineMs = clock.monotonicMs() + WAIT_MS;
  for (;;) {
    try {
      return await send('POST', url, clock);
    } catch (error) {
      if (clock.monotonicMs() >= deadlineMs) {
        throw new CommandError(`Cannot reach etcd at ${url}: ${(error as Error).message}`);
      }
      await delay(clock, RETRY_MS);
    }
  }
}

async function send(method: string, url: string, clock: Clock): Promise<IncomingMessage> {
  const timeout = new AbortController();
  const cancel = clock.after(WAIT_MS, () => timeout.abort(new Error('timed out')));
  const request = { url: url + CLAIM_PATH, method, agent: false, signal: timeout.signal };
  return (await sendRequest(request).finally(cancel)).resume();
}
