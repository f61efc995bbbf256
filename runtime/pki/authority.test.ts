/** A CA keeps its key whatever happens to its files or to the clock. */
import { X509Certificate } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { ensureCertificates, pkiPaths, readPem } from './pki';

const directory = t.testdir();
const { apiAuthority: ca, storeAuthority, admin } = pkiPaths(directory);
const cluster = { clusterId: '0123456789abcdef', members: [] };
const ensure = (nowMs = Date.now()) =>
  ensureCertificates({ directory, cluster, apiNames: [], nowMs });
const parsed = (path: string) => new X509Certificate(readPem(path));

t.test('certificates issued while the clock was ahead are renewed', async (t) => {
  await ensure(Date.now() + 3650 * 86_400_000);
  const key = readPem(ca.key);
  await ensure();
  for (const { certificate } of [ca, admin]) {
    t.ok(Date.parse(parsed(certificate).validFrom) < Date.now());
  }
  t.equal(readPem(ca.key), key);
});

t.test('an unusable CA key is an error and leaves the CA alone', async (t) => {
  await ensure();
  const certificate = readPem(ca.certificate);
  const key = readPem(ca.key);
  const cases: [() => void, RegExp][] = [
    [() => undefined, /api-ca.key is missing/],
    [() => mkdirSync(ca.key), /api-ca.key: EISDIR/],
    [() => writeFileSync(ca.key, ''), /api-ca.key is invalid/],
    [() => writeFileSync(ca.key, readPem(storeAuthority.key)), /api-ca.key does not match/],
  ];
  for (const [replaceKey, message] of cases) {
    rmSync(ca.key, { recursive: true, force: true });
    replaceKey();
    await t.rejects(ensure(), { name: 'CommandError', message });
    t.equal(readPem(ca.certificate), certificate);
  }
  writeFileSync(ca.key, key);
});

t.test('a missing CA certificate is recreated from its key', async (t) => {
  await ensure();
  rmSync(ca.certificate);
  t.same(await ensure(), [ca.certificate]);
  t.ok(parsed(admin.certificate).checkIssued(parsed(ca.certificate)));
});
