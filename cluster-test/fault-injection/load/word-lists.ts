/**
 * Lists in single keys. Each client appends its own words by a read and a conditional write, half
 * of the time to two lists in one transaction. No word may be lost.
 */
import type { Change } from '../history/record';
import { LISTS } from '../history/places';
import { several, type Workload } from './workload';

const KEYS = 4;
/** A new list starts at this length, since each read and write records the whole value. */
const WORDS_MAX = 25;

/** Clients that append to the same lists. */
export const wordLists: Workload = ({ random, store }) => {
  const volumes = Array.from({ length: KEYS }, () => 0);
  return several(3, (number) => {
    const client = store(`words-${number}`);
    const own = random.fork(client.client);
    let words = 0;
    const next = async (): Promise<void> => {
      const first = own.below(KEYS);
      const lists = own.unit() < 0.5 ? [first] : [first, (first + 1) % KEYS];
      const changes: Change[] = [];
      words += 1;
      for (const list of lists) {
        const key = `${LISTS}${list}.${volumes[list] ?? 0}`;
        const read = await client.read(key);
        if (read === undefined) return;
        const [, text = '', modRevision = 0] = read.found[0] ?? [];
        const longer = text === '' ? `${number}.${words}` : `${text} ${number}.${words}`;
        if (longer.split(' ').length >= WORDS_MAX) volumes[list] = (volumes[list] ?? 0) + 1;
        changes.push([key, longer, modRevision]);
      }
      await client.write(changes);
    };
    return { pauseMs: 40, next };
  });
};
