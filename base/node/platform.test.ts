/** What keelson reads from unusual systems, and sends through them. */
import { once } from 'node:events';
import fs from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import os from 'node:os';
import t from 'tap';
import { systemClocks } from './elapsed-clock';
import { freeBytesAt } from './disk/free-bytes';
import { cgroupLimitBytes } from './process/memory-limit';
import { WsNetwork } from './network/ws-network';

const MIB = 1024 * 1024;
const LINUX = { skip: process.platform !== 'linux' && 'only on Linux' };

t.test('free space is counted in fragments, or else in blocks', (t) => {
  const freeWith = (found: object): number => {
    const { restore } = t.capture(fs, 'statfsSync', () => ({ blocks: 9, bavail: 2, ...found }));
    const bytes = freeBytesAt('.');
    restore();
    return bytes;
  };
  t.equal(freeWith({ bsize: MIB, frsize: 512 }), 1024);
  t.equal(freeWith({ bsize: 1024, frsize: 0 }), 2048);
  t.equal(freeWith({ bsize: 1024 }), 2048, 'a runtime without the field');
  t.end();
});

t.test("the memory limit is the lowest of the process's cgroup and its parents", (t) => {
  const root = t.testdir({
    parent: {
      'memory.max': '300\n',
      unit: { 'memory.max': 'max\n', 'memory.high': '400\n' },
      small: { 'memory.high': '200\n' },
    },
    memory: {
      'memory.limit_in_bytes': '9223372036854771712\n',
      a: { 'memory.limit_in_bytes': '7\n' },
    },
  });
  const limitOf = (cgroups: string): number => cgroupLimitBytes(cgroups, root);
  t.equal(limitOf('0::/parent/unit\n'), 300);
  t.equal(limitOf('0::/parent/small\n'), 200);
  t.equal(limitOf('0::/other\n'), Infinity);
  t.equal(limitOf('0::/../parent\n'), Infinity, 'outside of the visible tree');
  t.equal(limitOf('5:cpu:/parent\n4:blkio,memory:/a/b\n0::/\n'), 7, 'version 1');
  t.equal(limitOf('4:memory:/\n'), Infinity);
  t.end();
});

t.test('under gVisor, whose uptime follows the wall clock, that is not read', (t) => {
  const uptimeSeconds = 1e9;
  t.capture(os, 'uptime', () => uptimeSeconds);
  t.equal(systemClocks(() => '#45-Ubuntu SMP').uptimeMs(), uptimeSeconds * 1_000);
  const sandboxMs = systemClocks(() => '#1 SMP Sun Jan 10 15:06:54 PST 2016').uptimeMs();
  t.ok(sandboxMs > 0 && sandboxMs <= Number(process.hrtime.bigint()) / 1e6);
  t.end();
});

t.test('a proxy sees masked frames, unless they cannot leave the machine', LINUX, async (t) => {
  const network = new WsNetwork({ security: { kind: 'plaintext' } });
  const ignored = { onFrame: () => undefined, onClose: () => undefined };
  const listener = await network.listen('127.0.0.1:0', () => ignored);
  let onFrame: (bytes: Buffer) => void = () => undefined;
  const proxy = createServer((near) => {
    const far = connect(Number(listener.address.split(':')[1]), '127.0.0.1');
    for (const socket of [near, far]) socket.on('error', () => undefined);
    near.pipe(far).pipe(near);
    near.on('data', (bytes: Buffer) => bytes[0] === 0x82 && onFrame(bytes));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const maskThrough = async (host: string): Promise<number> => {
    const seen = new Promise<Buffer>((resolve) => (onFrame = resolve));
    const link = network.dial(`${host}:${(proxy.address() as AddressInfo).port}`, 'raft', {
      ...ignored,
      onOpen: () => void link.send(Uint8Array.of(1)),
    });
    return (await seen).readUInt32BE(2);
  };
  // Linux connects this address to loopback too.
  t.not(await maskThrough('0.0.0.0'), 0);
  t.equal(await maskThrough('127.0.0.1'), 0);
  await listener.close();
  proxy.close();
});
