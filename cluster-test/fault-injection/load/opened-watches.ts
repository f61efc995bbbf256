/**
 * Clients that open a watch without a position to resume from, write as soon as it has responded,
 * and wait for their events. `kubectl wait` and most end-to-end tests work that way.
 */
import type { Random } from '../../../base/ports/random';
import type { EventRecord, OpeningRecord, ProgressRecord } from '../history/record';
import { CONFIG_MAPS } from './api-resources';
import { nowMs, type Notebook } from './notebook';
import type { NotedApi } from './noted-api';
import { COLOURS } from './objects';
import { several, type Workload } from './workload';

/** A watch that is still behind after this long is checked as far as it came. */
const WATCH_MS = 5_000;

type Form = Pick<OpeningRecord, 'initial' | 'freshness'>;

/** The watch and the writes use separate connections, and so often different servers. */
export const openedWatches: Workload = ({ random, api, notebook }) =>
  several(2, (number) => {
    const watcher = api(`opened-watches-${number}`, CONFIG_MAPS);
    const writer = api(`opened-watches-writer-${number}`, CONFIG_MAPS);
    const own = random.fork(watcher.client);
    const name = `watched-${number}`;
    let writes = 0;
    const next = async (): Promise<void> => {
      const colour = own.pick(COLOURS);
      const text = (): string => `${colour} ${name}.${++writes}`;
      const [found] = (await writer.get(name)) ?? [];
      /** Resolves with the revision of the last write; 0 if that is unknown. */
      const write = async (): Promise<number> => {
        if (found !== undefined) await writer.remove(found);
        const { outcome, revision } = await writer.create(name, text());
        if (outcome !== 'done') return 0;
        const key = `${CONFIG_MAPS.folder}${name}`;
        return (await writer.replace([key, '', revision, 0, 0], text())).revision;
      };
      const selection = own.pick([{}, { name }, { label: colour }, { isClusterWide: true }]);
      const record = await watchAround(watcher, selection, drawForm(own, notebook), write);
      if (record !== undefined) notebook.add(record);
    };
    return { pauseMs: 250, next };
  });

function drawForm(random: Random, notebook: Notebook): Form {
  const initial = random.pick(['none', 'unmarked', 'marked'] as const);
  // Only a streaming list takes a resourceVersion as a lower bound. Other watches resume after it.
  const bound = initial === 'marked' ? notebook.newestRevision : 'linearizable';
  return { initial, freshness: random.pick(['linearizable', 'past', bound] as const) };
}

/** Undefined if the watch did not open. */
async function watchAround(
  api: NotedApi,
  selection: Parameters<NotedApi['select']>[0],
  form: Form,
  write: () => Promise<number>,
): Promise<OpeningRecord | undefined> {
  const { path, query, range, label } = api.select(selection, form.freshness);
  query.set('watch', '1');
  query.set('allowWatchBookmarks', 'true');
  if (form.initial !== 'unmarked') {
    query.set('sendInitialEvents', String(form.initial === 'marked'));
    query.set('resourceVersionMatch', 'NotOlderThan');
  }
  const events: (EventRecord | ProgressRecord)[] = [];
  let awaited = Infinity;
  const closeIfDone = (): void => {
    if (awaited === 0 || events.some(({ revision }) => revision >= awaited)) watch.close();
  };
  const take = (line: string): void => {
    const event = api.eventOf(line);
    if (event !== undefined) events.push(event);
    closeIfDone();
  };
  const startMs = nowMs();
  const watch = api.connection.follow(`${path}?${query.toString()}`, take, WATCH_MS);
  if (!(await watch.isOpened)) return undefined;
  const openedMs = nowMs();
  awaited = await write();
  closeIfDone();
  await watch.ended;
  const times = { startMs, openedMs, atMs: nowMs() };
  return { kind: 'opening', client: api.client, ...times, range, label, ...form, events };
}
