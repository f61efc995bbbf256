/** Handcrafted continue tokens are either decoded faithfully or rejected with a 400 (K12). */
import fc from 'fast-check';
import t from 'tap';
import type { Json } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { decodeContinueToken, encodeContinueToken } from './continue-token';

t.test('a token stays within the prefix of its list, or is rejected (K12)', (t) => {
  const part = fc.constantFrom('a', 'b\0', '..', '.', '', '/', '%2e%2e', '\\', '\ud800');
  const start = fc.array(part, { maxLength: 4 }).map((parts) => parts.join('/'));
  const odd = fc.constantFrom<Json>(null, -2, 0, 1.5, 1e300, '1', [], {});
  const value = fc.record({
    v: fc.oneof({ weight: 9, arbitrary: fc.constant<Json>('meta.k8s.io/v1') }, odd),
    rv: fc.oneof({ weight: 9, arbitrary: fc.constantFrom<Json>(-1, 1, 7) }, odd),
    start: fc.oneof({ weight: 9, arbitrary: start }, odd),
  });
  const made = fc.oneof(value, odd).map((each) => Buffer.from(JSON.stringify(each)));
  const bytes = fc.uint8Array().map((each) => Buffer.from(each));
  const token = fc.oneof(
    { weight: 9, arbitrary: made.map((each) => each.toString('base64url')) },
    bytes.map((each) => each.toString('base64url')),
    fc.string(),
  );
  let read = 0;
  fc.assert(
    fc.property(token, (text) => {
      try {
        const position = decodeContinueToken(text);
        read++;
        const again = decodeContinueToken(encodeContinueToken(position));
        return again.start === position.start && !position.start.split('/').includes('..');
      } catch (error) {
        return isApiError(error, 'BadRequest');
      }
    }),
    { numRuns: 3_000 },
  );
  t.ok(read > 100, `${String(read)} tokens were read`);
  t.end();
});
