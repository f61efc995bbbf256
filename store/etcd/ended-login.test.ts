/** What a token's watches and calls do once it has expired, or its password has changed (S51). */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock } from '../../base/node';
import { jwtKey } from '../../base/node/crypto/jwt-key';
import type { Clock } from '../../base/ports/clock';
import { withEtcd } from '../test-support/etcd-member';
import { Auth, KV, Watch, type Of } from './proto';

const key = utf8('a');
const LOGIN_ENDED = { code: 14, details: /log in again/ };
const jwt = {
  key: jwtKey('HS256', { privateKey: Buffer.from('secret'), publicKey: undefined }),
  ttlMs: 300_000,
};

/** A member at which root and eve may do everything. */
async function serve(t: Test, tokens: { readonly jwt?: typeof jwt }) {
  const real = new RealClock();
  const shift = { ms: 0 };
  const clock: Clock = {
    monotonicMs: () => real.monotonicMs() + shift.ms,
    wallMs: () => real.wallMs() + shift.ms,
    after: (ms, run) => real.after(ms, run),
  };
  const { caller, address } = await withEtcd(t, { clock, ...tokens });
  for (const name of ['root', 'eve']) {
    await caller.ask(Auth.userAdd, { name, password: name });
    await caller.ask(Auth.userGrantRole, { user: name, role: 'root' });
  }
  await caller.ask(Auth.authEnable, {});
  const logIn = async (name: string): Promise<{ token: string }> => ({
    token: (await caller.ask(Auth.authenticate, { name, password: name })).token,
  });
  const watch = async (headers: { token: string }) => {
    const call = caller.open(Watch.watch, headers);
    call.on('error', () => undefined).write({ createRequest: { key } });
    t.teardown(() => call.cancel());
    const events = call[Symbol.asyncIterator]() as AsyncIterator<Of<typeof Watch.watch.response>>;
    await events.next();
    return events;
  };
  const put = async (): Promise<unknown> => caller.ask(KV.put, { key }, await logIn('root'));
  return { caller, address, shift, logIn, watch, put };
}

for (const [kind, tokens] of Object.entries({ 'a token': {}, 'a JWT': { jwt } })) {
  t.test(`a changed password ends the watches and calls of ${kind}, and no others`, async (t) => {
    const { caller, address, logIn, watch, put } = await serve(t, tokens);
    const eve = await logIn('eve');
    const root = await logIn('root');
    const ours = await watch(eve);
    const theirs = await watch(root);
    const { body } = await fetch(`http://${address}/v3/watch`, {
      method: 'POST',
      headers: { authorization: eve.token },
      body: JSON.stringify({ create_request: { key: btoa('a') } }),
    });
    const lines = body!.pipeThrough(new TextDecoderStream()).getReader();
    t.match((await lines.read()).value, '"created":true');

    await caller.ask(Auth.userChangePassword, { name: 'eve', password: 'new' }, root);
    await put();
    await t.rejects(ours.next(), LOGIN_ENDED);
    t.match((await lines.read()).value, /^\{"error":.*log in again/);
    t.match(await theirs.next(), { value: { events: { length: 1 } } });
    const back = caller.ask(Auth.userChangePassword, { name: 'eve', password: 'eve' }, eve);
    await t.rejects(back, { code: 16, details: /invalid auth token/ });
    await t.resolves(caller.ask(Auth.userList, {}, root));
  });
}

t.test('an open watch keeps its token in use, also across changes of other users', async (t) => {
  const { caller, shift, logIn, watch, put } = await serve(t, {});
  const events = await watch(await logIn('eve'));
  shift.ms += 301_000;
  await caller.ask(Auth.userAdd, { name: 'adam', password: 'x' }, await logIn('root'));
  await put();
  t.match(await events.next(), { value: { events: { length: 1 } } });
});

t.test('the watch of a JWT ends when that expires', async (t) => {
  const { shift, logIn, watch, put } = await serve(t, { jwt });
  const events = await watch(await logIn('eve'));
  shift.ms += 290_000;
  await put();
  t.match(await events.next(), { value: { events: { length: 1 } } });
  shift.ms += 11_000;
  await put();
  await t.rejects(events.next(), LOGIN_ENDED);
});
