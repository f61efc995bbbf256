import t from 'tap';
import { ETCD_DESCRIPTIONS } from './descriptions';
import { ETCD_HELP, runEtcd } from './etcd';
import { MEMBER_FLAGS } from './settings';

t.test('the help describes each flag that has an effect', (t) => {
  const names = Object.keys({ ...MEMBER_FLAGS.honoured, ...MEMBER_FLAGS.rejected });
  t.strictSame(Object.keys(ETCD_DESCRIPTIONS).sort(), names.sort());
  t.match(ETCD_HELP, /\n {2}--key-file string\n +private key of --cert-file\n/);
  t.end();
});

t.test('a mistyped flag gets a suggestion', async (t) => {
  for (const typo of ['--data-dri=x', '--datadir', '-data_dir']) {
    await t.rejects(runEtcd([typo]), /not defined: -\S+ Did you mean --data-dir\? See/, typo);
  }
  await t.rejects(runEtcd(['--colour']), /not defined: -colour\. See keelson etcd --help/);
});
