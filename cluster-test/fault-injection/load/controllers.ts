/**
 * Controllers that reconcile the status of objects with their spec, from an informer's cache, while
 * users change the spec. Neither side may undo the other's writes. Two controllers do the same
 * work, so conflicts are common.
 */
import { BUDGETS, wordsOf } from './api-resources';
import { several, type Worker, type Workload } from './workload';

const OBJECTS = 8;

/** Two users and two controllers. */
export const controllers: Workload = ({ random, api, informer }) => {
  const users = several(2, (number): Worker => {
    const client = api(`users-${number}`, BUDGETS);
    const own = random.fork(client.client);
    let writes = 0;
    const next = async (): Promise<void> => {
      const name = `budget-${own.below(OBJECTS)}`;
      const read = await client.get(name);
      if (read === undefined) return;
      // Unique, like every value in a history.
      const wanted = 10 * ++writes + number;
      const [found] = read;
      if (found === undefined) await client.create(name, `${wanted} 0`);
      else await client.replace(found, `${wanted} ${wordsOf(found[1])[1] ?? '0'}`);
    };
    return { pauseMs: 100, next };
  });
  const workers = several(2, (number): Worker => {
    const client = api(`controllers-${number}`, BUDGETS);
    const cache = informer(`informer-budgets-${number}`, BUDGETS);
    const next = async (): Promise<void> => {
      const due = cache.copy.find(([, text]) => {
        const [wanted, done] = wordsOf(text);
        return wanted !== done;
      });
      if (due === undefined) return;
      const [wanted = '0'] = wordsOf(due[1]);
      await client.replace(due, `${wanted} ${wanted}`, '/status');
    };
    return { pauseMs: 50, next };
  });
  return [...users, ...workers];
};
