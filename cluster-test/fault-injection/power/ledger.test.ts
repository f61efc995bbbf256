/** The ledger rejects each kind of wrong read, and accepts every legal outcome. */
import t from 'tap';
import { keysOf, Ledger, type Batch, type Stored } from './ledger';

const A: Batch = { prefix: '/x/a/', count: 2, value: 'a' };
const B: Batch = { prefix: '/x/b/', count: 1, value: 'b' };

function stored(batch: Batch, revision = 1): readonly Stored[] {
  return keysOf(batch).map((key) => ({ key, value: batch.value, revision }));
}

function verdict(ledger: Ledger, found: readonly Stored[]): string {
  return ledger.read()(found).join();
}

t.test('an acknowledged write must be read whole and unchanged', (t) => {
  const ledger = new Ledger();
  const earlier = ledger.read();
  ledger.put(A)(1);
  t.strictSame(earlier([]), [], 'but not by a read that began before');
  t.equal(verdict(ledger, stored(A)), '');
  t.equal(verdict(ledger, []), 'acknowledged write lost: /x/a/');
  t.match(verdict(ledger, stored(A).slice(1)), 'has 1 of 2 keys');
  t.match(verdict(ledger, stored(A, 2)), 'has revision 2, not 1');
  t.match(verdict(ledger, stored({ ...A, value: 'z' })), 'has another value');
  t.match(verdict(ledger, [...stored(A), ...stored(B)]), '/x/b/ was never written');
  t.end();
});

t.test('a write without a response may appear late, and must then stay', (t) => {
  const ledger = new Ledger();
  ledger.put(A);
  t.equal(verdict(ledger, []), '');
  t.equal(verdict(ledger, stored(A)), '');
  t.match(verdict(ledger, []), 'write lost');
  t.end();
});

t.test('an acknowledged delete is final, but a pending write may follow it', (t) => {
  const ledger = new Ledger();
  ledger.put(A)(1);
  ledger.put(B);
  ledger.delete('/x/')();
  t.match(verdict(ledger, stored(A)), '2 deleted keys of /x/a/ are back');
  t.equal(verdict(ledger, stored(B)), '');
  t.end();
});

t.test('a delete without a response is atomic, and final once it was seen', (t) => {
  const ledger = new Ledger();
  const both = [...stored(A), ...stored(B)];
  ledger.put(A)(1);
  ledger.put(B)(1);
  ledger.delete('/x/');
  t.equal(verdict(ledger, both), '');
  t.match(verdict(ledger, stored(A)), 'are back');
  t.equal(verdict(ledger, []), '');
  t.match(verdict(ledger, both), 'are back');
  t.end();
});
