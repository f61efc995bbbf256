import t from 'tap';
import { planOf, scriptsOf, upFlagsOf } from './commands';
import { withoutPrefixes } from './pages';

t.test('a sample that would contact a registry is not run', (t) => {
  t.strictSame(scriptsOf('keelson run -- make test\n'), ['keelson run -- make test']);
  t.strictSame(scriptsOf('keelson run --pull -- make test\n'), []);
  t.strictSame(scriptsOf('export KEELSON_PULL=1\nkeelson run -- make test\n'), []);
  t.end();
});

t.test('a sample shares a server only if it cannot affect the next', (t) => {
  for (const [script, setUp] of [
    ['keelson status', 'shared-cluster'],
    ['keelson up --detach\netcdctl get a', 'shared-cluster'],
    ['keelson up --detach\netcdctl put a 1', 'starts-cluster'],
    ['keelson up --data-dir other', 'starts-cluster'],
    ['keelson status\nkeelson down', 'own-cluster'],
    ['kubectl create namespace a', 'shared-server'],
    ['kubectl create namespace a\nkeelson down', 'own-cluster'],
  ] as const) {
    t.equal(planOf(script).setUp, setUp, script);
  }
  t.end();
});

t.test('a sample about members keeps all its replicas', (t) => {
  t.equal(upFlagsOf(['keelson up --self-heal', 'keelson status']), '');
  t.equal(upFlagsOf(['keelson up --controllers=']), '--replicas 1');
  t.end();
});

t.test('a sample is left out only if another begins with all its steps', (t) => {
  const samples = ['a b', 'a', 'b', 'a b c', 'a c', 'a  c'];
  const kept = withoutPrefixes(samples, (sample) => sample.split(/ +/));
  t.strictSame(kept, ['b', 'a b c', 'a c']);
  t.end();
});
