import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { NodeHttpsClient } from '../../../base/node/network/https-client';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { attemptProbe } from './probe-attempt';

t.test('a stall of the server does not use up the timeout of a probe', async (t) => {
  const clock = new ManualClock();
  const outcome = attemptProbe(
    { tcpSocket: { port: 80 } },
    {
      container: { name: 'app' },
      podIp: '198.18.0.1',
      userAgent: '',
      connect: () => new Promise(() => undefined),
      clock,
      signal: new AbortController().signal,
    },
  );
  clock.stall(5_000);
  clock.advance(900);
  t.equal(await Promise.race([outcome, setImmediate('waiting')]), 'waiting');
  clock.advance(100);
  t.equal(await outcome, 'no answer within 1s');
});

t.test("probes and webhooks read a Pod's answer, however early it arrives", async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  // The answer is no TLS, which only a client that reads it can know.
  const answered = async (): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1').pause();
    const [accepted] = await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
    const peer = (accepted[0] as Socket).on('error', () => undefined).resume();
    await new Promise((resolve) => peer.write('HTTP/1.1 400 Bad Request\r\n\r\n', resolve));
    return socket;
  };
  const common = { connect: answered, signal: new AbortController().signal };
  const pod = { container: { name: 'app' }, podIp: '127.0.0.1', userAgent: '' };
  const target = { ...common, ...pod, clock: new ManualClock() };
  t.match(await attemptProbe({ httpGet: { scheme: 'HTTPS', port } }, target), /wrong version/);
  const call = { method: 'GET', host: pod.podIp, port, path: '/', headers: {} } as const;
  await t.rejects(
    new NodeHttpsClient().request({ ...common, ...call, trust: { insecureSkipVerify: true } }),
    /server gave HTTP response to HTTPS client/,
  );
});
