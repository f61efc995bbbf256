/** Transfers between accounts. Each changes both in one transaction, so the total is constant. */
import type { Change, Found } from '../history/record';
import { BANK } from '../history/places';
import { pause } from './notebook';
import type { NotedStore } from './noted-store';
import { several, type Workload } from './workload';

const ACCOUNTS = 6;
const BEGIN = 100;
const RETRY_MS = 100;

/** Clients that make transfers and read all accounts at once. */
export const bank: Workload = ({ random, store }) =>
  several(3, (number) => {
    const client = store(`bank-${number}`);
    const own = random.fork(client.client);
    let transfers = 0;
    const next = async (): Promise<void> => {
      const accounts = (await client.read(BANK))?.found;
      if (accounts === undefined) return;
      const from = own.below(accounts.length);
      const to = (from + 1 + own.below(accounts.length - 1)) % accounts.length;
      const amount = 1 + own.below(9);
      transfers += 1;
      const name = `${number}.${transfers}`;
      const changed = (found: Found | undefined, by: number): [string, string, number] => {
        const [key = '', text = '', modRevision = 0] = found ?? [];
        return [key, `${Number.parseInt(text, 10) + by} ${name}`, modRevision];
      };
      await client.write([changed(accounts[from], -amount), changed(accounts[to], amount)]);
    };
    return { pauseMs: 40, next };
  });

/** Creates all accounts in one transaction, retrying until it succeeds. */
export async function openAccounts(client: NotedStore): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    if ((await client.read(BANK))?.found.length === ACCOUNTS) return;
    const text = `${BEGIN} begin.${attempt}`;
    await client.write(several(ACCOUNTS, (each): Change => [`${BANK}${each}`, text, 0]));
    await pause(RETRY_MS);
  }
}
