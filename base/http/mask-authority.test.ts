import fc from 'fast-check';
import t from 'tap';
import { field, FLAG, frame, FRAME, PREFACE } from '../test-support/http2-frames';
import { AuthorityMasker } from './mask-authority';

function masked(bytes: Buffer, chunkBytes: number): Buffer {
  const masker = new AuthorityMasker();
  const output: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    output.push(masker.push(bytes.subarray(at, at + chunkBytes)));
  }
  return Buffer.concat(output);
}

/** POST, http, `/` and the authority, in Go's order and representation. */
const request = (authority: string) =>
  frame(FRAME.headers, FLAG.endHeaders, 1, `838645012f41${authority}${field('te', 'trailers')}`);

t.test('only the authority changes, wherever the chunks end', (t) => {
  const short = request(`08${Buffer.from('http://a').toString('hex')}`);
  const long = request(`7f8101${'23'.repeat(256)}`);
  const lookAlike = frame(FRAME.data, 0, 1, short.toString('hex'));
  const truncated = request('7e');
  const sent = Buffer.concat([PREFACE, short, lookAlike, long, truncated]);
  const wanted = Buffer.concat([PREFACE, request('012d'), lookAlike, request('012d'), truncated]);
  const sizes = Array.from(sent, (_, i) => i + 1);
  t.same(
    sizes.filter((size) => !masked(sent, size).equals(wanted)),
    [],
  );
  t.end();
});

t.test('any header block stays one frame, and never grows', (t) => {
  const byte = fc.oneof(fc.constantFrom(0, 1, 2, 0x41, 0x45, 0x7f, 0x83, 0xff), fc.nat(255));
  const property = fc.property(fc.array(byte), (block) => {
    const sent = frame(FRAME.headers, 0, 1, Buffer.from(block).toString('hex'));
    const result = masked(Buffer.concat([PREFACE, sent]), 7).subarray(PREFACE.length);
    return result.length <= sent.length && result.readUIntBE(0, 3) === result.length - 9;
  });
  t.doesNotThrow(() => fc.assert(property, { numRuns: 2_000 }));
  t.end();
});
