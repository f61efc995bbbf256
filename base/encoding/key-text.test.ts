import fc from 'fast-check';
import t from 'tap';
import { parseBytes, plainKey, showBytes } from './key-text';

t.test('any key is legible, and can be typed back', (t) => {
  t.equal(showBytes(Buffer.from('/é b\\c\n\u202e')), String.raw`/é b\c\x0a\xe2\x80\xae`);
  const texts = ['\\', 'x', '41', 'é', '\ufeff', '\ufffd', '😀'].map((each) => Buffer.from(each));
  const part = fc.oneof(
    fc.constantFrom(...texts, Buffer.from('\\x')),
    fc.uint8Array({ maxLength: 1 }),
  );
  const survives = (parts: Uint8Array[]) => {
    const text = showBytes(Buffer.concat(parts));
    return parseBytes(text).equals(Buffer.concat(parts)) && !/\p{C}/u.test(text);
  };
  t.doesNotThrow(() => fc.assert(fc.property(fc.array(part), survives), { numRuns: 3000 }));
  t.end();
});

t.test('a plain key is escaped only if it is not UTF-8, or looks like such a key', (t) => {
  for (const text of ['é\n\ufffd', String.raw`a\x2db`]) t.equal(plainKey(Buffer.from(text)), text);
  const binary = plainKey(Buffer.of(0xff));
  const alike = plainKey(Buffer.from(binary));
  t.same([binary, alike, plainKey(Buffer.from(alike))], ['\\xff', '\\x5cxff', '\\x5cx5cxff']);
  t.end();
});
