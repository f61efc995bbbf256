/** Writes and lists the directories of `openStore`. */
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Library from '../../../../runtime/store-entry';
import type { OpenedStore } from '../../../../runtime/store-entry';
import { isAtLeast, writeUntilKill, type Opening, type Run } from '../forms/form';
import { readListing } from '../listing';
import { fill } from '../writes';
import { foundingOptions } from './founding';
import type { LibraryForm } from './job';
import { readerOf, writerOf } from './store-client';
import { accessAt } from './store-users';

/** A directory stores its peers' addresses, so these ports are fixed. No other test uses them. */
const MEMBERS = { a: '127.0.0.1:17331', b: '127.0.0.1:17332', c: '127.0.0.1:17333' };
const WEB_LOCK = 'held at the kill';
const TYPED = { name: 'Ada', visits: 1, tags: ['grüße', null] };

/** Restores a backup as each of the members. */
export async function restoreMembers(file: string, { build, folder }: Run): Promise<void> {
  const restoredAt = new Date();
  for (const id of Object.keys(MEMBERS)) {
    const options = { directory: join(folder, 'data', id), id, members: MEMBERS };
    await libraryOf(build).restoreStore(file, options, { restoredAt });
  }
}

/** Writes the run's data, and then closes the store or kills this process. */
export async function writeStore(form: LibraryForm, run: Run): Promise<void> {
  const stores = await openAll(form, run, form !== 'store-users');
  const store = stores.at(-1) as OpenedStore;
  await fill(writerOf(store), run.ending);
  if (isAtLeast(run.release, '0.6.0')) await store.values('/typed/').set('ada', TYPED);
  if (run.ending !== 'stopped') {
    if (form === 'shared-store') await holdWebLock(store);
    await writeUntilKill(writerOf(store), run);
    process.kill(process.pid, 'SIGKILL');
  }
  if (isAtLeast(run.release, '0.7.0')) {
    mkdirSync(join(run.folder, 'backups'));
    await store.saveSnapshot(join(run.folder, 'backups', 'saveSnapshot'));
  }
  await Promise.all(stores.map((each) => each.close()));
}

/** Lists the store through each member. Then each takes a write. */
export async function listStore(form: LibraryForm, opening: Opening): Promise<readonly unknown[]> {
  const stores = await openAll(form, opening, false);
  const hasTypedValues = isAtLeast(opening.release, '0.6.0');
  const addresses = form === 'store-users' ? Object.values(MEMBERS) : [];
  const listings: unknown[] = [];
  for (const [index, store] of stores.entries()) {
    if (form === 'shared-store') await untilLocksAreFree(store);
    const typed = hasTypedValues ? await store.values('/typed/').get('ada') : undefined;
    const address = addresses[index];
    const access = address && (await accessAt(libraryOf(opening.build), address));
    listings.push({ ...(await readListing(readerOf(store))), typed, access });
  }
  for (const store of stores) await store.put('/new', '');
  await Promise.all(stores.map((each) => each.close()));
  return listings;
}

function libraryOf(build: string): typeof Library {
  const entry = join(build, 'dist', 'runtime', 'store-entry.js');
  return createRequire(__filename)(entry) as typeof Library;
}

function openAll(form: LibraryForm, opening: Opening, bootstrap: boolean): Promise<OpenedStore[]> {
  const { build, folder } = opening;
  const { openStore } = libraryOf(build);
  const directory = join(folder, 'data');
  if (form === 'store') return Promise.all([openStore({ directory })]);
  if (form === 'shared-store') return Promise.all([openStore({ directory, shared: true })]);
  const founding = foundingOptions(opening, bootstrap);
  return Promise.all(
    Object.keys(MEMBERS).map(async (id) => {
      const options = { directory: join(directory, id), id, members: MEMBERS, ...founding };
      const store = await openStore(options);
      await store.ready();
      return store;
    }),
  );
}

function holdWebLock(store: OpenedStore): Promise<void> {
  return new Promise((resolve, reject) => {
    const holdForEver = (): Promise<never> => new Promise(() => resolve());
    store.locks.request(WEB_LOCK, holdForEver).catch(reject);
  });
}

/** The next host frees the locks of a dead process. */
async function untilLocksAreFree(store: OpenedStore): Promise<void> {
  const locks = { prefix: '/web-locks/' };
  const { revision, count } = await store.count(locks);
  if (count === 0) return;
  const startRevision = (revision + 1) as Library.Revision;
  for await (const { kind } of store.watch(locks, { startRevision }).events()) {
    if (kind === 'delete') return;
  }
}
