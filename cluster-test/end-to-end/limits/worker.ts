/** A program that embeds keelson and holds many descriptors. It prints how its scene ends. */
import { randomBytes } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { get } from 'node:https';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { asPackagedProgram } from '../../../runtime/library/store/test-support';
import { startRaftNode } from '../../../runtime/raft-entry';
import { openStore } from '../../../runtime/store-entry';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import { startKeelson } from '../../../testing';

const [scene = '', directory = ''] = process.argv.slice(2);
const held: number[] = [];
let hasWaited = false;

/** Gives the descriptors back once the member waits for one. */
const logger: Logger = {
  ...nullLogger,
  with: () => logger,
  warn: (message) => {
    if (!message.includes('waiting for a free file descriptor')) return;
    hasWaited = true;
    release();
  },
};

function holdAll(): void {
  try {
    for (;;) held.push(openSync('/dev/null', 'r'));
  } catch {
    // The limit is reached.
  }
}

function release(count = held.length): void {
  for (const descriptor of held.splice(-count)) closeSync(descriptor);
}

/** Writes until the WAL needs a new segment, and once more. */
async function writeWithoutDescriptors(write: (value: string) => Promise<unknown>): Promise<void> {
  const value = randomBytes(400_000).toString('hex');
  await write(value);
  while (!hasWaited) {
    holdAll();
    await write(value);
  }
  await write(value);
}

const SCENES: Readonly<Record<string, () => Promise<unknown>>> = {
  // Only a member in a thread shares the program's descriptors.
  openStore: async () => {
    asPackagedProgram();
    const store = await openStore({ directory, logger });
    await store.ready();
    await writeWithoutDescriptors((value) => store.put('key', value));
    await store.close();
    return 'written';
  },
  // A lease moves the syncs to a thread, which cannot start now.
  walThread: async () => {
    asPackagedProgram();
    await using store = await openStore({ directory, logger: nullLogger });
    await store.put('key', 'first');
    holdAll();
    await using lease = await store.lease(60);
    await store.put('key', 'second', { leaseId: lease.leaseId });
    release();
    await store.put('key', 'third');
    return 'written';
  },
  startRaftNode: async () => {
    const members = { a: await reserveAddress() };
    const machine = { apply: () => 0, snapshot: () => 0, restore: () => undefined };
    const options = { id: 'a', members, directory, logger, bootstrap: true };
    const node = await startRaftNode<string, number, number>({ ...options, ...machine });
    await writeWithoutDescriptors((value) => node.propose(value));
    await node.stop();
    return 'written';
  },
  startKeelson: async () => {
    const keelson = await startKeelson();
    holdAll();
    release(20);
    const options = { agent: false, rejectUnauthorized: false };
    const status = await new Promise((resolve) =>
      get(`${keelson.url}/version`, options, (response) => resolve(response.resume().statusCode)),
    );
    await keelson.stop();
    return status;
  },
  scan: async () => {
    const disk = new RealDisk(directory);
    const options = { disk, root: directory, clock: new RealClock(), openFilesLimit: 512 };
    for (const keys of ['ab', 'c', 'defgh']) {
      const engines = new LevelEngineSet(options);
      const engine = await engines.open();
      const batch = engine.batch();
      for (const key of keys) batch.put(utf8(key), utf8(key));
      await batch.write();
      if (keys === 'defgh') {
        holdAll();
        const entries = await engine.iterate({ start: utf8('a') }).next(4);
        return entries.map(({ key }) => Buffer.from(key).toString()).join('');
      }
      await engine.flush();
      await engines.close();
    }
    return undefined;
  },
  // Without a limit the cache starts empty, as a large store's lacks tables.
  uncachedScan: async () => {
    const options = { disk: new RealDisk(directory), root: directory, clock: new RealClock() };
    const put = async (keys: string) => {
      const engines = new LevelEngineSet(options);
      const engine = await engines.open();
      const batch = engine.batch();
      for (const key of keys) batch.put(utf8(key), utf8(key));
      await batch.write();
      return { engines, engine };
    };
    const first = await put('cx');
    await first.engine.flush();
    await first.engines.close();
    const { engine } = await put('abdefghyz');
    const page = (): Promise<unknown> =>
      engine
        .iterate({ start: utf8('a'), end: utf8('zz') })
        .next(4)
        .then(
          (entries) => entries.map(({ key }) => Buffer.from(key).toString()).join(''),
          (error: unknown) => (error as { code?: string }).code,
        );
    holdAll();
    const withoutDescriptors = await page();
    release();
    return [withoutDescriptors, await page()].join(' ');
  },
};

void SCENES[scene]?.().then((end) => process.stdout.write(String(end), () => process.exit()));
