/** Tests the preloaded sync library on a plain process instead of a replica. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { StateSyncs } from './state-syncs';

const directory = mkdtempSync(join(tmpdir(), 'keelson-syncs-'));
t.teardown(() => rmSync(directory, { recursive: true, force: true }));
const syncs = new StateSyncs(directory);
const skip = syncs.obstacle ?? false;
const state = join(directory, 'state');
mkdirSync(state);

/** Writes and syncs a word, then writes more without syncing; returns the sync's error. */
function write(path: string): string {
  const code = `const fs = require('node:fs');
    const fd = fs.openSync(process.argv[1], 'a');
    fs.writeSync(fd, 'synced');
    try { fs.fsyncSync(fd); } catch (error) { console.log(error.code); }
    fs.writeSync(fd, ' and not');`;
  const env = { ...process.env, ...syncs.environment('replica-1', state) };
  return spawnSync(process.execPath, ['-e', code, path], { env, encoding: 'utf8' }).stdout.trim();
}

t.test('a power cut loses what was written after the last sync', { skip }, (t) => {
  const path = join(state, 'noted');
  t.equal(write(path), '');
  t.equal(readFileSync(path, 'utf8'), 'synced and not');
  t.equal(syncs.forgetUnsynced('replica-1', state), ' and not'.length);
  t.equal(readFileSync(path, 'utf8'), 'synced');
  t.equal(syncs.forgetUnsynced('replica-1', join(state, 'none')), 0, 'a member without a state');
  t.end();
});

t.test('injected sync failures affect only one directory', { skip }, (t) => {
  syncs.trouble('replica-1', { delayMs: 0, isFailing: true });
  t.equal(write(join(state, 'broken')), 'EIO');
  t.equal(write(join(directory, 'elsewhere')), '');
  syncs.trouble('replica-1', { delayMs: 0, isFailing: false });
  t.equal(write(join(state, 'healed')), '');
  syncs.forgetUnsynced('replica-1', state);
  t.equal(readFileSync(join(state, 'broken'), 'utf8'), '', 'nothing of it was ever synced');
  t.end();
});

t.test('an injected delay slows syncs down', { skip }, (t) => {
  syncs.trouble('replica-1', { delayMs: 300, isFailing: false });
  const startMs = performance.now();
  t.equal(write(join(state, 'slow')), '');
  t.ok(performance.now() - startMs >= 300);
  t.end();
});
