/** The string formats of schemas (K89). */
import t from 'tap';
import { formatOf } from './text-formats';

/** For each format, a valid and an invalid string. */
const formats: Readonly<Record<string, readonly [string, string]>> = {
  bsonobjectid: ['507f1f77bcf86cd799439011', '507f1f77'],
  byte: ['YWJj YQ==', 'YWJ !'],
  cidr: ['10.0.0.0/8 fd00::/8', '10.0.0.0 10.0.0.0/33 fd00::/129'],
  creditcard: ['4111111111111111', '4111111111111112'],
  date: ['2024-02-29', '2023-02-29 2023-2-1'],
  'date-time': [
    '2024-02-29T23:59:59Z 2024-01-01t00:00:00.5+01:00',
    '2024-01-01 2024-01-01T24:00:00Z',
  ],
  duration: ['1h30m 1.5s 0 2days', '5 abc'],
  email: ['a@b.c a+b@localhost', 'a@ @b a@b@c'],
  hexcolor: ['#fff 00FF00', '#ffff'],
  hostname: ['localhost a-b.example.com', '-a.com a..b a_b'],
  ipv4: ['1.2.3.4 010.0.0.1', '1.2.3 1.2.3.256 ::1'],
  ipv6: ['::1 fe80::1 1:2:3:4:5:6:7:8 ::ffff:1.2.3.4', '1.2.3.4 1::2::3 12345::'],
  isbn: ['0321751043 978-0321751041', '0321751044'],
  'k8s-long-name': ['a-b.c', 'A a..b'],
  'k8s-short-name': ['a-b', 'a.b -a'],
  mac: ['00:00:5e:00:53:01 00-00-5e-00-53-01 0000.5e00.5301', '00:00 00:00:5e:00:53:0g'],
  ssn: ['123-45-6789', '12-345-6789'],
  uri: ['https://example.com/a?b=c /path urn:a:b http://[::1]:80/', 'example.com a/b http://a%zz'],
  uuid: ['123E4567-e89b-12d3-a456-426614174000', '123e4567'],
  uuid4: ['123e4567-e89b-42d3-a456-426614174000', '123e4567-e89b-12d3-a456-426614174000'],
};

t.test('string formats', (t) => {
  for (const [name, [good, bad]] of Object.entries(formats)) {
    const isFormatted = formatOf(name);
    for (const each of good.split(' ')) t.equal(isFormatted?.(each), true, `${name}: ${each}`);
    for (const each of bad.split(' ')) t.equal(isFormatted?.(each), false, `${name}: ${each}`);
  }
  t.equal(formatOf('rgbcolor')?.('rgb(1, 2, 255)'), true);
  t.equal(formatOf('no-such-format'), undefined);
  t.end();
});
