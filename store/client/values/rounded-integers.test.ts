/** Values that another language has written, with integers that a number cannot hold. */
import { z } from 'zod';
import { withClients } from './test-support';

type Order = Record<string, unknown>;
const STORED = '{"id":9007199254740993,"n":1}';

withClients('an integer that a read has rounded is not written back', async (t, { store }) => {
  const view = store.values<Order>('/v/');
  await store.put('/v/k', STORED);
  const error = { code: 'STORE_INVALID', message: /9007199254740993 was read as 9007199254740992/ };
  await t.rejects(
    view.update('k', (order) => ({ ...order, n: 2 })),
    error,
  );
  const move = store.transaction(async (tx) => {
    tx.set(view, 'moved', { orders: [await tx.get(view, 'k')] });
    tx.delete(view, 'k');
  });
  await t.rejects(move, { message: /"\/v\/moved" cannot be stored.*view that reads "\/v\/k"/ });
  const coerced = store.values('/v/', { schema: z.object({ id: z.coerce.string() }) });
  await t.rejects(
    coerced.update('k', (order) => order!),
    error,
  );
  await store.put('/v/wei', '{"wei":1234567890123456789012}');
  await t.rejects(
    view.update('wei', (order) => order!),
    /1234567890123456789012 was read/,
  );
  t.equal(String((await store.get('/v/k')).keyValue?.value), STORED);

  t.match(await view.get('k'), { n: 1 }, 'it can be read');
  const replaced = { id: 2 ** 60 };
  t.strictSame(await view.update('k', () => replaced), replaced, 'and replaced');
});

withClients('large numbers that stay as they are can be updated', async (t, { store }) => {
  const fields = '"ns":1700000000000000000,"id":"9007199254740993","third":0.3333333333333333';
  await store.put(
    '/v/k',
    `{${fields},"zero":-0,"wei":1000000000000000000000,"float":1.2345678901234567e19}`,
  );
  await store.values<Order>('/v/').update('k', (order) => ({ ...order, n: 2 }));
  t.match(String((await store.get('/v/k')).keyValue?.value), fields);
});

withClients("a view's own codec is not judged as JSON", async (t, { store }) => {
  const text = store.values('/v/', { codec: { encode: String, decode: String } });
  await store.put('/v/k', STORED);
  await text.update('k', (stored) => `${stored} and more`);
  await text.update('k', () => STORED);
  await store.transaction(async (tx) => {
    await tx.get(store.values('/v/'), 'k');
    tx.set(text, 'copy', await tx.get(text, 'k').then(String));
  });
  t.equal(await text.get('copy'), STORED);
});
