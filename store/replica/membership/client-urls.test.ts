/** Which client URLs and names a member reports for the others, also after a restart. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { HINTS } from '../../../raft/identity/hints';
import { OpenRecord, readRecord } from '../../../raft/identity/record';
import type { ReplicaOptions } from '../replica-options';
import { ClientUrls } from './client-urls';

/** Member a, whose settings list b. `files` is its disk. */
async function open(files: Map<string, Uint8Array>, own?: readonly string[]) {
  const disk = {
    readFile: (name: string) => Promise.resolve(files.get(name)),
    replaceFile: (name: string, bytes: Uint8Array) => Promise.resolve(void files.set(name, bytes)),
  };
  const config = { memberId: 'a', announcedName: 'own', peers: [{ memberId: 'b', name: 'seed' }] };
  const clientUrls = own && (() => own);
  const options = { disk, config, clientUrls } as unknown as ReplicaOptions;
  const hints = new OpenRecord(HINTS, await readRecord(HINTS, disk), options);
  return Object.assign(new ClientUrls(options, hints), { saved: () => hints.settled() });
}

t.test('announcements are reported, and outlast a restart', async (t) => {
  const files = new Map([['client-urls.json', utf8('{ damaged')]]);
  const urls = await open(files, ['http://a']);
  t.strictSame([urls.of('a'), urls.of('b')], [['http://a'], []]);
  t.strictSame(
    ['a', 'b', 'c'].map((id) => urls.nameOf(id)),
    ['own', 'seed', undefined],
  );
  let changes = 0;
  urls.onChange = () => (changes += 1);
  urls.announce('b', ['http://b'], 'renamed');
  urls.announce('b', ['http://b']);
  urls.announce('c', []);
  t.equal(changes, 2, 'a repeat is no change');
  await urls.saved();
  for (const each of [urls, await open(files, ['http://a'])]) {
    t.strictSame(
      [each.of('b'), each.nameOf('b'), each.of('c')],
      [['http://b'], 'renamed', undefined],
    );
  }
});

t.test('a member with one port presumes the same of others, and writes no file', async (t) => {
  const files = new Map<string, Uint8Array>();
  const urls = await open(files);
  t.equal(urls.of('b'), undefined);
  urls.announce('b', ['http://b']);
  await urls.saved();
  t.strictSame([urls.of('b'), files.size], [['http://b'], 0]);
});
