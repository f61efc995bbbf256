/** A write stores what it was given at the call, whatever the caller does with it afterwards. */
import { isDeepStrictEqual } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { gunzipSync, gzipSync } from 'node:zlib';
import t from 'tap';
import { z } from 'zod';
import type { ValueSchema } from './contract';
import { copyValue } from './copy-value';
import { withClients } from './test-support';

interface Cart {
  items: string[];
}

function schemaOf<Value>(validate: (value: Value) => unknown): ValueSchema<Value> {
  return { '~standard': { validate } } as ValueSchema<Value>;
}

async function later<Value>(value: Value): Promise<{ value: Value }> {
  await Promise.resolve();
  return { value };
}

const SCHEMAS: Record<string, ValueSchema<Cart> | undefined> = {
  'no schema': undefined,
  'a pass-through schema': schemaOf((value) => ({ value })),
  'an asynchronous pass-through schema': schemaOf(later),
  'a schema that reads late': schemaOf(async (cart) => ({
    value: { items: [...(await later(cart)).value.items] },
  })),
  'an asynchronous schema of zod': z.custom<Cart>().refine(() => Promise.resolve(true)),
};

class Basket {
  items: string[] = [];
}

for (const [name, schema] of Object.entries(SCHEMAS)) {
  withClients(`with ${name}, a reused object is stored as at each call`, async (t, { store }) => {
    for (const cart of [{ items: [] }, new Basket()] as Cart[]) {
      const view = store.values<Cart>(`/${cart.constructor.name}/`, { schema });
      const holding = (item: string): Cart => {
        cart.items[0] = item;
        return cart;
      };
      await store.transaction((tx) => {
        for (const key of 'ab') tx.set(view, key, holding(key));
        holding('later');
      });
      await Promise.all(['c', 'd'].map((key) => view.set(key, holding(key))));
      await Promise.all(['e', 'f'].map((key) => view.update(key, () => holding(key))));
      const entries = await view.list();
      t.equal(entries.map(({ value }) => value.items.join()).join(''), 'abcdef');
    }
  });
}

withClients('a change that is undone while the schema runs is not stored', async (t, setting) => {
  const { store, pass } = setting;
  const schema = schemaOf<Cart>(async (cart) => {
    await pass(10);
    const items = [...cart.items];
    await pass(10);
    return { value: { items } };
  });
  const view = store.values('/v/', { schema });
  const cart = { items: ['tea'] };
  const write = view.set('k', cart);
  cart.items.push('milk');
  await pass(15);
  cart.items.pop();
  await write;
  t.same(await view.get('k'), { items: ['tea'] });
});

withClients('a schema may be asynchronous only for what it reads back', async (t, { store }) => {
  const cart = { items: ['tea'] };
  const schema = schemaOf<Cart>((value) => (value === cart ? { value } : later(value)));
  const view = store.values('/v/', { schema });
  const write = view.set('k', cart);
  cart.items.push('milk');
  await write;
  t.same(await view.get('k'), { items: ['tea'] });
});

withClients('private state is stored as at the call, or not at all', async (t, { store }) => {
  class Counter {
    #count: number;
    constructor(count: number) {
      this.#count = count;
    }
    add(): void {
      this.#count += 1;
    }
    toJSON(): number {
      return this.#count;
    }
  }
  const schema = schemaOf<unknown>((value) =>
    later(typeof value === 'number' ? new Counter(value) : value),
  );
  const view = store.values('/v/', { schema });
  const counter = new Counter(1);
  await view.set('k', counter);
  const write = view.set('k', counter);
  counter.add();
  await t.rejects(write, { code: 'STORE_INVALID', message: /Pass a new instance/ });
  t.equal(JSON.stringify(await view.get('k')), '1');
});

withClients('a value that the codec cannot decode is rejected', async (t, { store }) => {
  const parse = (bytes: Buffer): unknown => JSON.parse(bytes.toString());
  const wasm = Reflect.get(globalThis, 'WebAssembly') as { Module: new (code: object) => object };
  const module = new wasm.Module(Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0));
  for (const [value, codec] of [
    [module, { encode: serialize, decode: deserialize }],
    ['{', { encode: String, decode: parse }],
    ['{', { encode: String, decode: (bytes: Buffer) => Promise.resolve(bytes).then(parse) }],
  ] as const) {
    const view = store.values('/v/', { codec });
    const invalid = { code: 'STORE_INVALID' };
    await t.rejects(view.set('k', value), invalid);
    await t.rejects(
      view.update('k', () => value),
      invalid,
    );
    await t.rejects(
      store.transaction((tx) => tx.set(view, 'k', value)),
      invalid,
    );
    t.same(await view.list(), []);
  }
});

withClients('a codec may be a class, compress, and decode later', async (t, { store }) => {
  class Gzip {
    readonly #level = 1;
    encode(text: string): Buffer {
      return gzipSync(text, { level: this.#level });
    }
    decode(bytes: Buffer): string {
      return gunzipSync(bytes).toString();
    }
  }
  const gzip = new Gzip();
  const later = {
    encode: (text: string) => gzip.encode(text),
    decode: (bytes: Buffer) => Promise.resolve(gzip.decode(bytes)) as never,
  };
  for (const codec of [gzip, later]) {
    const view = store.values<string>('/v/', { codec });
    for (const text of ['', 'é'.repeat(1_000_000)]) {
      await view.set('k', text);
      t.ok((await view.get('k')) === text, `${text.length} characters`);
    }
  }
});

withClients('a codec that decodes later works with a schema and locks', async (t, { store }) => {
  let salt = 0;
  const codec = {
    encode: (value: unknown) => JSON.stringify([salt++, value]),
    decode: (bytes: Buffer) =>
      Promise.resolve().then(() => (JSON.parse(String(bytes)) as unknown[])[1]),
  };
  const schema = z.object({ items: z.array(z.string()) });
  const view = store.values('/v/', { codec, schema });
  const cart = { items: ['a'] };
  const write = view.set('k', cart);
  cart.items.push('b');
  await write;
  t.same(await view.get('k'), { items: ['a'] });
  const listed = await store.withLock('/v/lock', () => view.list());
  t.match(listed, { length: 1, 0: { key: 'k' } });

  await store.put('/v/bad', codec.encode({ items: 1 }));
  await t.rejects(view.get('bad'), { code: 'STORE_INVALID', message: /items: .*expected array/ });
  const growing = store.values('/n/', { codec, schema: z.number().transform((n) => n + 1) });
  await t.rejects(growing.set('k', 1), { message: /changes its own output/ });
});

withClients('neither a codec nor a reader can change the bytes of a write', async (t, setting) => {
  const { store } = setting;
  const codec = {
    encode: (bytes: Buffer) => Buffer.from(bytes).reverse(),
    decode: (bytes: Buffer) => bytes.reverse(),
  };
  const view = store.values('/v/', { codec });
  await view.set('set', Buffer.from('ab'));
  await view.update('update', () => Buffer.from('ab'));
  await store.transaction(async (tx) => {
    tx.set(view, 'tx', Buffer.from('ab'));
    for (const key of ['tx', 'set']) (await tx.get(view, key))?.fill('x');
    t.equal(String(await tx.get(view, 'set')), 'ab');
  });
  t.equal((await view.getMany(['set', 'update', 'tx'])).join(), 'ab,ab,ab');
});

withClients('a fence is the one that was given at the call', async (t, { store }) => {
  const view = store.values<number>('/v/');
  await store.put('held', '');
  const key = Buffer.from('held');
  const options = { fence: { key, version: 1 } };
  const updates = [1, 2].map(() => view.update('n', (n = 0) => n + 1, options));
  key.write('lost');
  t.same(await Promise.all(updates), [1, 2]);
});

t.test('a copy equals its original, and shares no data with it', (t) => {
  const build = () => {
    const members = {
      date: new Date(1),
      map: new Map([[{ key: 1 }, [1]]]),
      set: new Set([[1]]),
      bytes: Buffer.of(1),
      floats: Float64Array.of(1),
      memory: new ArrayBuffer(1),
      parsed: JSON.parse('{"__proto__":{"a":1}}') as unknown,
      bare: Object.create(null) as object,
      cycle: [] as unknown[],
    };
    members.cycle.push(members);
    return members;
  };
  const original = build();
  const { value, isExact } = copyValue(original);
  original.date.setTime(2);
  for (const list of [...original.map.values(), ...original.set]) list.push(2);
  for (const array of [original.bytes, original.floats, new Uint8Array(original.memory)]) {
    array.fill(2);
  }
  t.ok(isDeepStrictEqual(value, build()));
  t.equal(isExact, true);
  for (const instance of [new Basket(), new URL('http://a')])
    t.notOk(copyValue([instance]).isExact);
  t.end();
});
