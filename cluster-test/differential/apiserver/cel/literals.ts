/** The constants of generated expressions, by type. Kinds such as `pattern` are strings or ints. */

const words = (text: string): readonly string[] => text.trim().split(/\s+/);
const texts = (text: string): readonly string[] => words(text).map((each) => `'${each}'`);

/** Ordinary values, the ends of each range, and texts that are nearly valid. */
export const LITERALS: Readonly<Record<string, readonly string[]>> = {
  bool: ['true', 'false'],
  null: ['null'],
  int: words(`0 1 1 2 2 3 5 -1 -7 10 255 0x1F 1700000000 9007199254740993 253402300800
    9223372036854775807 -9223372036854775808`),
  uint: words('0u 1u 2u 3u 7U 0xFFu 9223372036854775808u 18446744073709551615u'),
  double: words(`0.0 -0.0 1.0 2.0 0.5 2.5 -1.5 0.125 1e-7 1234567.891 1e21 1e308 5e-324 999.9999999
    9007199254740992.0 9223372036854775808.0 -9223372036854775808.0 (0.0/0.0) (1.0/0.0)`),
  string: [
    "''",
    "' a b '",
    "'\\u0085x\\ufeff'",
    '"it\'s"',
    'r"\\d"',
    "'a\\tb\\n'",
    "'\\x00\\x7f'",
    ...texts('a a b k ab abc aBc a,b,,c héllo 😀x \\uffff a/b~c 1 -5 +7 1.5 true T'),
  ],
  bytes: words(`b'' b'a' b'ab' b'é' b'\\xff' b'\\000\\001' b'\\xef\\xbb\\xbfa'`),
  index: words('0 0 0 1 1 2 3 -1 9'),
  key: texts('k k k a missing'),
  numberText: texts(`0 12 -3 +4 007 1.5 .5 5. 1e3 1E-2 1e999 0x10 0x1p4 1_000 NaN inf -Infinity x
    9223372036854775808 18446744073709551616`),
  pattern: texts(
    `a ^a b$ . .* [a-c]+ (a|b)c? (?i)B ^$ x* \\\\d+ \\\\w \\\\pL{2} [[:alpha:]] é`,
  ).concat(texts('( a{2,1} (?=a)')),
  durationText: texts(`0 0s 1s 1s 90m 1h30m -1.5h +2ms .5us 1ns 3µs 1.000000001s 2562047h -2562047h
    100000h0.000000001s 4000000h 1d 1 1.s`),
  timestampText: texts(`2026-01-31T12:00:00Z 2024-02-29T23:59:59.999999999Z 1970-01-01T00:00:00Z
    2031-02-03T04:05:06-05:00 2026-07-01T00:30:00.25+05:30 1969-12-31T23:59:59.5Z
    0001-01-01T00:00:00Z
    9999-12-31T23:59:59Z 2026-01-01T00:00:00,1234567891+00:00 2026-01-01T1:02:03Z
    2026-02-30T00:00:00Z
    0000-12-31T00:00:00Z 2026-01-31`),
  zone: [
    "''",
    ...texts('UTC America/New_York Asia/Kolkata Australia/Sydney -08:00 +05:45 2:30 -00:30'),
    ...texts('europe/paris Mars/Olympus +05 a:b'),
  ],
  quantityText:
    texts(`0 1 1 -1 50k 2000m 1500m 1.5 2.0 1Ki 1Gi 2.5Gi 100Gi 1Ti 1000Ti 1Ei 9Ei 1e3 1E 20E
    1n 0.1n 9223372036854775807 999999999999999999 1.5k 0.0 +3M 1e-2 1K 1.2.3 Mi`),
  urlText: [
    "'https://a.b/c d'",
    ...texts(`https://example.com https://u:p@example.com:8443/a/b?k=1&k=2&l=x%20y#f /path //h/p
      HTTP://H/é http://[::1]:80/ http://[fe80::1%25en0]/ mailto:a@b.c /a%2Fb /a%zz
      /?a=%zz&b=c+d;e&f
      http://h:x/ http://h:/ http://h#f file:///x ../x * https://h/[x]!*? :x http://a%41/`),
  ],
  ipText:
    texts(`127.0.0.1 10.1.2.3 0.0.0.0 224.0.0.1 169.254.1.1 255.255.255.255 :: ::1 fe80::1 ff02::1
    2001:db8::1 2001:DB8:0:0:1::1 ::1.2.3.4 1:2:3:4:5:6:7:: ::ffff:1.2.3.4 01.2.3.4 fe80::1%e
    1.2.3`),
  cidrText:
    texts(`10.0.0.0/8 10.1.2.3/16 0.0.0.0/0 127.0.0.1/32 ::/0 2001:db8::/32 fe80::1/10 ::1/128
    10.0.0.0/33 10.0.0.0/08 10.0.0.0 ::ffff:1.2.3.4/120`),
  semverText:
    texts(`1.2.3 1.2.3 0.0.0 2.0.0 1.0.0-rc.2 1.0.0-rc.10 1.0.0-a 1.0.0-1 1.0.0+x v1.2 01.02.03
    1 1.2-a 1.0.0-01 18446744073709551615.0.0 18446744073709551616.0.0`),
  nameText: texts(`my-name my- A a.b a.b/c 1a a_b 123e4567-e89b-12d3-a456-426614174000 YQ== YQ
    2026-01-31 2026-01-31T12:00:00Z /x`).concat("''"),
  formatName: texts('dns1123Label uuid uri byte date datetime labelValue other'),
};
