/** The streams of a container end with the token that opened them, though it runs on (K67). */
import { PassThrough, Duplex } from 'node:stream';
import { finished } from 'node:stream/promises';
import t, { type Test } from 'tap';
import type { Authenticator } from '../../../apiserver/auth';
import type { UpgradeResponse } from '../../../apiserver/http/server/upgrade';
import type { ContainerEntry } from '../../pod-runtime';
import { OPERATOR, startProcessSimulation } from '../../test-support/processes';

const POD = '/api/v1/namespaces/default/pods/op';
const authorization = 'Bearer token';

async function running(t: Test, lifetimeMs: number) {
  const token = { expiresMs: Infinity, isValid: true };
  const user = { name: 'user', uid: '', groups: ['system:masters'], extra: {} };
  const authenticator: Authenticator = {
    authenticate: ({ headers }) => {
      if (headers['authorization'] === undefined) return Promise.resolve({ kind: 'user', user });
      const { expiresMs, isValid } = token;
      return Promise.resolve(isValid ? { kind: 'user', user, expiresMs } : { kind: 'rejected' });
    },
  };
  const sim = await startProcessSimulation(t, 'isolated', {
    authenticators: () => [authenticator],
  });
  const endless = (): Promise<never> => new Promise(() => undefined);
  sim.runtime.entry = { exec: endless, attach: endless } as unknown as ContainerEntry;
  await sim.run('op', { containers: [OPERATOR] });
  token.expiresMs = sim.clusterClock.wallMs() + lifetimeMs;
  /** The server reads the time from one clock, and sets its timers on the other. */
  const advance = async (seconds: number): Promise<void> => {
    await sim.idle();
    for (let i = 0; i < seconds; i++) {
      sim.clusterClock.advance(1_000);
      await sim.advance(1_000);
    }
  };

  const followLog = async (): Promise<void> => {
    const headers = { authorization };
    const { status, body } = await sim.api.send('GET', `${POD}/log?follow=true`, { headers });
    t.equal(status, 200);
    for await (const chunk of body as AsyncIterable<Uint8Array>) t.ok(chunk);
  };
  const exec = async (): Promise<void> => {
    const headers = {
      authorization,
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-protocol': 'v5.channel.k8s.io',
    };
    const path = `${POD}/exec?command=sleep&stdout=true`;
    const { status, upgrade } = (await sim.api.send('GET', path, { headers })) as UpgradeResponse;
    t.equal(status, 101);
    const writable = new PassThrough().resume();
    void upgrade!.serve(Duplex.from({ readable: new PassThrough(), writable } as never));
    await finished(writable);
  };
  return { sim, token, advance, streams: { log: followLog, exec } };
}

for (const name of ['log', 'exec'] as const) {
  for (const cause of ['expires', 'is revoked'] as const) {
    t.test(`${name} ends when its token ${cause}`, async (t) => {
      const { sim, token, advance, streams } = await running(
        t,
        cause === 'expires' ? 25_000 : Infinity,
      );
      let hasEnded = false;
      const ended = streams[name]().then(() => (hasEnded = true));
      await advance(20);
      t.notOk(hasEnded, 'not before');
      token.isValid = cause === 'expires';
      await advance(token.isValid ? 5 : 10);
      await ended;
      t.ok(sim.runtime.last.isAlive);
    });
  }
}
