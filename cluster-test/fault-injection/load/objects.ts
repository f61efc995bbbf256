/**
 * ConfigMaps as Kubernetes clients use them: concurrently created, read, replaced at their
 * resourceVersion and deleted. Each write changes their label, so that they enter and leave the
 * watches' selections.
 */
import { CONFIG_MAPS } from './api-resources';
import { several, type Workload } from './workload';

/** Values of the label `colour`. */
export const COLOURS = ['blue', 'green', 'red'] as const;
const OBJECTS = 15;

/** Clients that change the same objects, and informers with and without a label. */
export const objects: Workload = ({ random, api, informer }) => {
  for (const colour of COLOURS) informer(`informer-${colour}`, CONFIG_MAPS, colour);
  informer('informer-all', CONFIG_MAPS);
  return several(4, (number) => {
    const client = api(`objects-${number}`, CONFIG_MAPS);
    const own = random.fork(client.client);
    let writes = 0;
    const next = async (): Promise<void> => {
      const name = `object-${own.below(OBJECTS)}`;
      const read = await client.get(name);
      if (read === undefined) return;
      const text = `${own.pick(COLOURS)} ${number}.${++writes}`;
      const [found] = read;
      if (found === undefined) await client.create(name, text);
      else if (own.unit() < 0.15) await client.remove(found);
      else await client.replace(found, text);
    };
    return { pauseMs: 40, next };
  });
};

/** Lists of all kinds: in pages, by label, `resourceVersion` empty, 0, or what was seen last. */
export const objectLists: Workload = ({ random, api }) =>
  several(2, (number) => {
    const client = api(`object-lists-${number}`, CONFIG_MAPS);
    const own = random.fork(client.client);
    const next = async (): Promise<void> => {
      const freshness = own.pick(['linearizable', 'linearizable', 'session', 'past'] as const);
      const label = own.unit() < 0.3 ? own.pick(COLOURS) : '';
      await client.list({ freshness, label, pageSize: own.pick([0, 2, 5]) });
    };
    return { pauseMs: 60, next };
  });

/** GETs and lists that name the revision of another client's write, with field selectors. */
export const objectReadsAtRevisions: Workload = ({ random, api, notebook, startRevision }) =>
  several(1, (number) => {
    const client = api(`object-revisions-${number}`, CONFIG_MAPS);
    const own = random.fork(client.client);
    const next = async (): Promise<void> => {
      const revision = notebook.newestRevision;
      if (revision === 0) return;
      const name = `object-${own.below(OBJECTS)}`;
      const label = own.pick(COLOURS);
      const selection = own.pick([{}, { name }, { name, label }, { label, isClusterWide: true }]);
      const list = { ...selection, pageSize: own.pick([0, 5]) };
      const exactly = Math.max(startRevision, revision - own.below(100));
      await own.pick([
        () => client.get(name, 'past'),
        () => client.get(name, revision),
        () => client.list({ ...list, freshness: revision }),
        () => client.list({ ...list, freshness: 'past', exactly }),
      ])();
    };
    return { pauseMs: 60, next };
  });
