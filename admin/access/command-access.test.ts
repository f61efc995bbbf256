/** What a command says if its directory holds no store. */
import t, { type Test } from 'tap';
import { withStoreAccess } from './command-access';

const ofLibrary = () => ({ 'member.json': '{}' });
const ofEtcd = () => ({ keelson: ofLibrary() });

function runIn(t: Test, files: Parameters<Test['testdir']>[0]): Promise<void> {
  t.chdir(t.testdir(files));
  return withStoreAccess({ dataDir: '.keelson' }, 'read', () => Promise.resolve());
}

t.test('the error names the store of keelson etcd in the current folder', (t) =>
  t.rejects(
    runIn(t, { 'default.etcd': ofEtcd(), 'half.restoring': ofLibrary(), src: {}, 'notes.txt': '' }),
    {
      message: /^No cluster found in .* has a store: pass --data-dir default\.etcd\.$/,
    },
  ),
);

t.test('it names stores of openStore and keelson up, quoted for a shell', (t) =>
  t.rejects(runIn(t, { 'my data': ofLibrary(), up: { 'cluster.json': '{}' } }), {
    message: /has 2 stores: pass --data-dir 'my data' or --data-dir up\.$/,
  }),
);

t.test('it names at most three', (t) =>
  t.rejects(runIn(t, { a: ofEtcd(), b: ofEtcd(), c: ofEtcd(), d: ofEtcd() }), {
    message: /has 4 stores: pass for example --data-dir a or --data-dir b or --data-dir c\.$/,
  }),
);

t.test('without a store in the folder, it says to start one', (t) =>
  t.rejects(runIn(t, { src: {} }), { message: /Run `keelson up` first/ }),
);

t.test('a server in memory keeps its own error', (t) =>
  t.rejects(runIn(t, { '.keelson': { 'up.json': '{}' }, 'default.etcd': ofEtcd() }), {
    message: /belongs to `keelson up --memory`/,
  }),
);

t.test('so does a directory that cannot be read', (t) =>
  t.rejects(runIn(t, { '.keelson': t.fixture('symlink', '.keelson'), 'default.etcd': ofEtcd() }), {
    message: /Cannot read .*ELOOP/,
  }),
);
