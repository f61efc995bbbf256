/** Keeping a CA, and reloading renewed certificates. */
import { X509Certificate } from 'node:crypto';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createAuthority, issueCertificate } from '../../base/node';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import { readSideFile } from '../../base/node/disk/side-files';
import { hangFile } from '../../base/test-support/hang-file';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import { CertificateReloader, loadOnce } from './certificate-reloader';
import { ensureCertificates, pkiPaths, readPem } from './pki';
import { servingProfile } from './profiles';
import type { TlsSet } from './tls-files';

// A CA keeps its key whatever happens to its files or to the clock.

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

// Renewed files are loaded; unusable ones are logged once and never replace working ones.

const HOUR_MS = 3_600_000;

async function setUp(t: Test, validDays = 365) {
  const clock = new ManualClock();
  const request = { ...servingProfile(['a.test']), nowMs: clock.wallMs(), validDays };
  const ca = await createAuthority(request);
  const issue = async (changes = {}, issuer = ca) => ({
    ...(await issueCertificate(issuer, { ...request, ...changes })),
    authority: ca.certificate,
  });
  const directory = t.testdir();
  const files = {
    certificate: join(directory, 'a.crt'),
    key: join(directory, 'a.key'),
    authority: join(directory, 'ca.crt'),
  };
  const write = (pem: TlsSet) => {
    for (const [name, text] of Object.entries(pem))
      writeFileSync(files[name as keyof TlsSet], text as string);
  };
  write(await issue());
  const warnings: string[] = [];
  const warn = (message: string, fields?: LogFields) =>
    warnings.push(String(fields?.['error'] ?? message));
  const reloader = new CertificateReloader({ clock, logger: { ...nullLogger, warn } });
  const source = { files, names: ['a.test'], usages: ['server'], hasSharedCa: true } as const;
  const loaded: TlsSet[] = [];
  reloader.load(source, (pem) => loaded.push(pem));
  return { clock, request, issue, source, write, warnings, reloader, loaded };
}

t.test('only a complete and valid set replaces the one in use', async (t) => {
  const { clock, request, issue, source, write, warnings, reloader, loaded } = await setUp(t);
  const good = await issue();
  const cases: [TlsSet, RegExp][] = [
    [{ certificate: '' }, /a.crt contains no PEM certificate/],
    [{ certificate: good.certificate.slice(0, 300) }, /a.crt is incomplete/],
    [{ key: good.key.slice(0, 100) }, /a.key is incomplete/],
    [{ key: (await issue()).key }, /a.key does not match .*a.crt/],
    [{ authority: '' }, /ca.crt contains no PEM certificate/],
    [{ authority: good.authority + good.authority.slice(0, 300) }, /ca.crt is incomplete/],
    [await issue({}, await createAuthority(request)), /a.crt was not issued by .*ca.crt/],
    [await issue({ nowMs: request.nowMs - 48 * HOUR_MS, validDays: 1 }), /a.crt expired on/],
    [await issue({ dnsNames: ['b.test'] }), /a.crt is not valid for a.test/],
    [await issue({ usages: ['client'] }), /a.crt does not permit server use/],
  ];
  for (const [pem, message] of cases) {
    write({ ...good, ...pem });
    for (let poll = 0; poll < 3; poll++) await reloader.check();
    t.equal(warnings.length, 1);
    t.match(warnings.pop(), message);
  }
  rmSync(source.files.key);
  await reloader.check();
  t.match(warnings.pop(), /a.key: ENOENT/);
  t.same(loaded, []);

  write(good);
  clock.advance(6_000);
  await pollUntil(() => loaded.length > 0);
  t.same(loaded, [good]);
  reloader.close();
  t.equal(clock.pending, 0);
});

t.test('a certificate from a clock that is ahead is loaded once it is valid', async (t) => {
  const { clock, issue, write, warnings, reloader, loaded } = await setUp(t);
  const early = await issue({ nowMs: clock.wallMs() + HOUR_MS + 5_000 });
  write(early);
  clock.advance(4_000);
  await reloader.check();
  t.match(warnings, [/is not valid before/]);
  t.same(loaded, []);
  clock.advance(2_000);
  await reloader.check();
  t.same(loaded, [early]);
});

t.test('a file that hangs takes one thread, and keeps no CA from expiring', async (t) => {
  const { clock, source, warnings, reloader, loaded } = await setUp(t);
  const hanging = hangFile(source.files.key);
  // More than libuv has threads.
  const reads = Array.from({ length: 8 }, () => readSideFile(source.files.key));
  clock.advance(60_000);
  const release = await hanging;
  t.match(warnings.splice(0), [/a.key, .* has not returned/]);
  await t.resolves(stat(source.files.authority), 'other file calls go on');
  // The call that has just returned may still be listed.
  const calls = process.getActiveResourcesInfo().filter((kind) => kind.startsWith('FSReq'));
  t.ok(calls.length <= 2, 'the reads take turns');
  clock.stall(366 * 24 * HOUR_MS);
  clock.advance(2_000);
  t.match(warnings, ['a certificate needs renewal', /a CA has expired/]);
  t.equal(loaded.length, 1);
  await release();
  await Promise.all([...reads, reloader.check()]);
});

t.test('a certificate in its last month is reported without a flood', async (t) => {
  const { clock, warnings, reloader } = await setUp(t, 29);
  for (let poll = 0; poll < 6; poll++) {
    clock.advance(10_000);
    await reloader.check();
  }
  t.same(warnings, ['a certificate needs renewal']);
});

t.test('PEM files may have CRLF, comments, and the key beside the certificate', async (t) => {
  const { issue, source, write } = await setUp(t);
  const { certificate, key } = await issue();
  const combined = `subject=a\n${key}${certificate}`.replaceAll('\n', '\r\n');
  write({ certificate: combined });
  t.throws(() => loadOnce.load(source, () => undefined), /does not match/);
  copyFileSync(source.files.certificate, source.files.key);
  t.equal(loadOnce.load(source, () => undefined).key, combined);
});
