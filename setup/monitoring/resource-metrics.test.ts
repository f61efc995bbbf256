/** The metrics of certificates and disks. */
import t from 'tap';
import { MetricsRegistry } from '../../base/metrics';
import { createAuthority, renewAuthority } from '../../base/node';
import { addCertificateMetrics, addDiskMetrics } from './resource-metrics';

const DAY_MS = 24 * 60 * 60 * 1000;

t.test('a file expires with its first certificate that was not renewed', async (t) => {
  const request = (validDays: number) => ({ commonName: 'ca', nowMs: 100 * DAY_MS, validDays });
  const short = await createAuthority(request(1));
  const long = await createAuthority(request(5));
  const renewed = await renewAuthority(short, request(3));
  const files = {
    '/etc/two/ca.crt': long.certificate + short.certificate,
    '/etc/renewed/ca.crt': short.certificate + renewed.certificate + long.certificate,
    '/one/same/ca.crt': short.certificate,
    '/other/same/ca.crt': long.certificate,
    '/etc/two/ca.key': short.key,
  };
  const registry = new MetricsRegistry();
  addCertificateMetrics(registry, () =>
    Object.entries(files).map(([path, text]) => ({ path, text })),
  );
  const days = () =>
    [...registry.expose().matchAll(/file="(.*)"} (.*)/g)].map(
      ([, file, end]) => `${file} ${(Number(end) * 1_000) / DAY_MS - 100}`,
    );
  t.strictSame(days(), ['two/ca.crt 1', 'renewed/ca.crt 3', 'same/ca.crt 1']);
  files['/etc/two/ca.crt'] = long.certificate;
  t.equal(days()[0], 'two/ca.crt 5');
});

t.test('a disk without a size has no sample, and a failed one keeps its last', (t) => {
  const readings = [
    { freeBytes: Infinity, sizeBytes: 0 },
    { freeBytes: 1, sizeBytes: 9 },
  ];
  const registry = new MetricsRegistry();
  addDiskMetrics(registry, () => {
    if (readings.length === 0) throw new Error('EIO');
    return readings.shift()!;
  });
  const samples = () => registry.expose().match(/^keelson.*/gm);
  const known = ['keelson_disk_free_bytes 1', 'keelson_disk_size_bytes 9'];
  t.strictSame([samples(), samples(), samples()], [null, known, known]);
  t.end();
});
