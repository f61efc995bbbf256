/** `keelson undelete` gives no two Services one cluster IP or node port. */
import t from 'tap';
import { FieldWriter } from '../../../apiserver/schema/protobuf/codec';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store';
import { EVER, open } from './test-support';

const ALL = { prefix: '/registry/', ...EVER };
const ABSENT = 0 as Revision;
const OLD = '/registry/services/specs/shop/old';
const OTHER = '/registry/services/specs/blog/other';
const CLAIM = '/registry/ipaddresses/10.96.0.5';

const SPEC = {
  type: 'LoadBalancer',
  clusterIP: '10.96.0.5',
  clusterIPs: ['10.96.0.5', 'fd00::5'],
  ports: [{ nodePort: 30_001 }],
  healthCheckNodePort: 30_002,
};
const service = (uid: string, spec: object) => JSON.stringify({ metadata: { uid }, spec });
const claim = (namespace: string, name: string) =>
  JSON.stringify({
    metadata: { uid: `of-${name}` },
    spec: { parentRef: { resource: 'services', namespace, name } },
  });

t.test('a Service is skipped with its claims while another has one of its values', async (t) => {
  for (const [value, spec] of [
    ['10.96.0.5', { clusterIP: '10.96.0.5' }],
    ['fd00::5', { clusterIPs: ['fd00:0::5'] }],
    ['30001', { healthCheckNodePort: 30_001 }],
    ['30002', { ports: [{ nodePort: 30_002 }] }],
  ] as const) {
    const s = await open(t);
    await s.put(CLAIM, claim('shop', 'old'));
    await s.put(OLD, service('old', SPEC));
    await s.put('/registry/services/specs/shop/headless', service('h', { clusterIP: 'None' }));
    await s.remove('/registry/');
    await s.put('/registry/services/specs/blog/headless', service('b', { clusterIP: 'None' }));
    await s.put(OTHER, service('other', spec));
    const report = await s.run(ALL);
    t.strictSame(report.plan.addressTaken?.keys.toSorted(), [CLAIM, OLD]);
    t.has(report, { plan: { create: { count: 1 }, service: { count: 1 } }, missing: { count: 2 } });
    t.match(report.failure, '2 keys did not return');
    t.match(s.lines.join('\n'), `shop/old had ${value}, which belongs to Service blog/other now`);
    t.strictSame([await s.read(OLD), await s.read(CLAIM)], ['-', '-']);

    await s.put(OTHER, service('other', { clusterIP: '10.96.0.6' }));
    t.notOk((await s.run(ALL)).failure);
    t.equal(await s.read(OLD), service('old', SPEC));
  }
});

t.test('so is one whose value is taken while the user reads the plan', async (t) => {
  const s = await open(t);
  await s.put(OLD, service('old', SPEC)).then(() => s.remove(OLD));
  const report = await s.run(ALL, () => s.put(OTHER, service('other', SPEC)));
  t.strictSame(report.result, { addressTaken: { count: 1, keys: [OLD] } });
  t.match(report, { failure: 'belongs to Service blog/other', missing: { count: 1 } });
  t.equal(await s.read(OLD), '-');
});

t.test('of two deleted Services with one address, the younger returns', async (t) => {
  for (const [older, younger] of [
    [OLD, OTHER],
    [OTHER, OLD],
  ] as const) {
    const s = await open(t);
    for (const key of [older, younger])
      await s.put(key, service(key, SPEC)).then(() => s.remove(key));
    const { plan, result } = await s.run(ALL);
    t.strictSame([plan.addressTaken?.keys, result?.restored?.keys], [[older], [younger]]);
  }
});

t.test("--overwrite takes a Service's own address, and no other's claim", async (t) => {
  const s = await open(t);
  await s.put(CLAIM, claim('shop', 'old'));
  await s.put(OLD, service('old', SPEC));
  await s.remove('/registry/');
  await s.put(CLAIM, claim('blog', 'other'));
  await s.put(OTHER, service('other', SPEC));
  const { plan } = await s.run({ ...ALL, overwrite: true });
  t.strictSame(Object.keys(plan), ['addressTaken']);
  t.equal(await s.read(CLAIM), claim('blog', 'other'));

  await s.put(OTHER, service('other', {}));
  await s.put(OLD, service('recreated', SPEC));
  t.notOk((await s.run({ ...ALL, overwrite: true })).failure);
  t.equal(await s.read(OLD), service('old', SPEC));
});

t.test('a Service that cannot be read gets a warning', async (t) => {
  const s = await open(t);
  await s.put(OLD, service('old', SPEC)).then(() => s.remove(OLD));
  const warnings = async () => String((await s.run(ALL, () => false))['warnings']);
  t.notMatch(await warnings(), 'cannot be read');
  await s.put(OTHER, 'k8s:enc:aescbc:v1:key:');
  t.match(await warnings(), 'cannot be read');
});

t.test("kube-apiserver's protobuf is read too", async (t) => {
  const field = (number: number, value: string | number | Uint8Array): Uint8Array => {
    const writer = new FieldWriter();
    if (typeof value === 'number') writer.integer(number, value);
    else writer.bytes(number, Buffer.from(value));
    return writer.finish();
  };
  const stored = (...spec: Uint8Array[]) =>
    Buffer.concat([utf8('k8s\0'), field(2, field(2, Buffer.concat(spec)))]);
  const parentRef = [field(2, 'services'), field(3, 'shop'), field(4, 'old')];
  const port = field(1, field(5, 30_001));
  for (const [spec, skipped] of [
    [[field(3, '10.96.0.5')], 2],
    [[field(18, '10.96.0.6'), field(18, 'fd00::5')], 2],
    [[port], 2],
    [[field(12, 30_002)], 2],
    [[port, field(4, 'ExternalName')], undefined],
  ] as const) {
    const s = await open(t);
    await s.kv.optimisticPut(utf8(CLAIM), stored(field(1, Buffer.concat(parentRef))), ABSENT);
    await s.put(OLD, service('old', SPEC));
    await s.remove('/registry/');
    await s.kv.optimisticPut(utf8(OTHER), stored(...spec), ABSENT);
    t.equal((await s.run(ALL)).plan.addressTaken?.count, skipped);
  }
});
