/**
 * Goal: a data directory and a snapshot that a release wrote open, whole, with the current code.
 * Method: the release stores objects, history and a lease, saves a snapshot, and is killed under
 * writes so that its log has to be replayed. The same keys and objects must come back.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { assert } from '../../base/assert';
import { SeededRandom } from '../../base/ports/random';
import { judgeRevisionOrder } from '../fault-injection/check';
import { KvLoad } from '../end-to-end/commands/kv-load';
import { eventually, KEELSON, ProcessCluster } from '../launch/process-cluster';
import { outputOf } from './command';
import { releasedCommand, whyUnavailable, type Release } from './release';

const VALID = ['-f', join(__dirname, 'objects.yaml')];
const INVALID = ['-f', join(__dirname, 'invalid-objects.yaml')];
const WIDGET = '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"}}';
const FIELDS = '{.kind} {.metadata.uid} {.metadata.generation} {.data} {.binaryData} {.spec.ports}';

function readObjects(cluster: ProcessCluster, files: string[]) {
  return cluster.kubectl().ok(['get', ...files, `-ojsonpath={range .items[*]}${FIELDS};{end}`]);
}

/** Every key with its value, revisions, version and lease. */
async function readKeys(command: string, dataDir: string, ...flags: string[]) {
  const list = await outputOf(command, 'kv', 'list', '-ojson', `--data-dir=${dataDir}`, ...flags);
  return (JSON.parse(list) as { keyValues: unknown[] }).keyValues;
}

async function checkObjects(t: Test, cluster: ProcessCluster, files: string[], expected: string) {
  const kubectl = cluster.kubectl();
  t.equal(await readObjects(cluster, files), expected, 'the objects are served');
  t.equal(await kubectl.ok(['get', 'widget/w', '-ojsonpath={.size}']), '3');
  await kubectl.ok(['label', ...files, 'upgraded=true']);
  t.equal(await readObjects(cluster, files), expected, 'a label changes no generation');
  await kubectl.ok(['delete', ...files]);
  t.equal(await kubectl.ok(['get', ...files, '--ignore-not-found']), '', 'they can be deleted');
}

/** Adds the test of a release to `root`. */
export function testStoredData(root: Test, release: Release): void {
  const files = release === '0.1.0' ? [...VALID, ...INVALID] : VALID;
  void root.test(
    `what ${release} stored opens with the current code`,
    { skip: whyUnavailable(release) },
    (t) => openStoredData(t, releasedCommand(release), files),
  );
}

async function openStoredData(t: Test, released: string, files: string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-upgrade-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const dataDir = join(folder, 'data');
  const snapshot = join(folder, 'snapshot');
  const inDataDir = `--data-dir=${dataDir}`;

  const old = await ProcessCluster.start(['--no-restart'], { dataDir, command: released });
  t.teardown(() => old.destroy());
  await old.kubectl().ok(['apply', ...files]);
  await old.kubectl().ok(['wait', 'crd/widgets.example.com', '--for=condition=Established']);
  await old.kubectl().ok(['create', '-f', '-'], WIDGET);
  const granted = await outputOf(released, 'lease', 'grant', '3600', inDataDir);
  const lease = /[0-9a-f]{16}/.exec(granted)?.[0];
  assert(lease !== undefined, 'a grant prints the id of its lease');
  await outputOf(released, 'kv', 'put', '/leased', 'value', `--lease=${lease}`, inDataDir);
  const objects = await readObjects(old, files);

  const load = new KvLoad({ dataDir, writers: 4, readers: 1, random: new SeededRandom('stored') });
  t.teardown(() => load.close());
  await eventually('writes are acknowledged', () => load.acknowledged > 500);
  const saved = await outputOf(released, 'snapshot', 'save', snapshot, '-ojson', inDataDir);
  const atSnapshot = `--revision=${(JSON.parse(saved) as { revision: number }).revision}`;
  const keys = await readKeys(released, dataDir, atSnapshot);
  t.ok(keys.length > 100, `${keys.length} keys`);
  for (const { pid } of old.upFile().processes) process.kill(pid, 'SIGKILL');
  await old.stop();

  await t.test('the data directory', async (t) => {
    await t.resolves(outputOf(KEELSON, 'verify', dataDir));
    const cluster = await ProcessCluster.start([], { dataDir });
    t.teardown(() => cluster.destroy());
    const before = load.acknowledged;
    await eventually('writes resume', () => load.acknowledged > before + 100);
    t.strictSame(judgeRevisionOrder(await load.stop()), [], 'no acknowledged write is lost');
    t.strictSame(await readKeys(KEELSON, dataDir, atSnapshot), keys, 'the history is there');
    t.match(await outputOf(KEELSON, 'lease', 'list', inDataDir), lease);
    await checkObjects(t, cluster, files, objects);
  });

  await t.test('the snapshot', async (t) => {
    const restored = join(folder, 'restored');
    await outputOf(KEELSON, 'snapshot', 'restore', snapshot, `--data-dir=${restored}`);
    // Without an API server at first, which would write keys of its own.
    const cluster = await ProcessCluster.start(['--apiservers=0'], { dataDir: restored });
    t.teardown(() => cluster.destroy());
    t.strictSame(await readKeys(KEELSON, restored), keys);
    t.match(await outputOf(KEELSON, 'lease', 'list', `--data-dir=${restored}`), lease);
    await cluster.stop();
    await cluster.up();
    await checkObjects(t, cluster, files, objects);
  });
}
