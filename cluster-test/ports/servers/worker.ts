/**
 * A program that opens every port of the libraries and the test kit, in its working directory. It
 * writes them to the file in its argument, and exits if any part stops.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StderrLogger } from '../../../base/node';
import { refuseConnection } from '../../../base/node/network/ws-refusal';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { startRaftNode } from '../../../runtime/raft-entry';
import { openStore } from '../../../runtime/store-entry';
import { startKeelson } from '../../../testing';
import { startPlaceholder } from '../../../testing/envtest/placeholder';
import { Links } from '../../../testing/faults/links';
import { mapPort } from '../../../testing/kind/port-mappings';
import { serveEchoPod } from './echo-pod';
import { portNumber, type Port } from './port';

const WRITE_INTERVAL_MS = 500;
const PLAIN = { isTls: false, hasHttp2: false } as const;
const API = { api: 'kubernetes', isTls: true, hasHttp2: true } as const;

const writer = process.stderr;
const logger = new StderrLogger({
  writer: { write: (line) => writer.write(`${line}\n`) },
  level: 'warn',
  format: 'human',
  wallMs: Date.now,
});

/** A rejection ends this process, which fails the test. */
async function keepWriting(write: () => Promise<unknown>): Promise<never> {
  for (;;) {
    await write();
    await sleep(WRITE_INTERVAL_MS);
  }
}

async function libraryPorts(): Promise<Port[]> {
  const store = await reserveAddress();
  const raft = await reserveAddress();
  const common = { id: 'a', bootstrap: true, requestTimeoutMs: 60_000, logger };
  const member = await openStore({ ...common, directory: 'member', members: { a: store } });
  const shared = await openStore({ directory: 'shared', shared: true, logger });
  const node = await startRaftNode({
    ...common,
    directory: 'raft',
    members: { a: raft },
    apply: () => 0,
    snapshot: () => 0,
    restore: () => undefined,
  });
  void keepWriting(() => Promise.all([member.put('0', ''), shared.put('0', ''), node.propose(0)]));
  const native = { ...PLAIN, api: 'native', weight: 2 } as const;
  return [
    { ...native, name: 'openStore', address: portNumber(store) },
    { ...native, name: 'shared socket', address: resolve('shared/shared/socket') },
    { ...native, name: 'startRaftNode', address: portNumber(raft) },
  ];
}

async function testKitPorts(): Promise<Port[]> {
  const kit = await startKeelson({ log: (line) => writer.write(`${line}\n`) });
  const address = portNumber(kit.url);
  const link = await kit.ui();
  const relay = await new Links().open('a', 'b', `127.0.0.1:${address}`);
  const mapping = { host: '127.0.0.1', port: 0, node: 'node', nodePort: 80 };
  const dial = (): Promise<Socket> => Promise.resolve(connect(address, '127.0.0.1'));
  const mapped = portNumber(await mapPort(mapping, dial, () => undefined));
  const placeholder = await startPlaceholder('127.0.0.1:0', 'claimed');
  const api = { ...API, identity: { cert: kit.tls.cert, key: kit.tls.key } };
  const token = new URL(link).hash.replace('#token=', '');
  return [
    { ...api, name: 'startKeelson', address, weight: 2 },
    { ...api, name: 'relay of startCluster', address: relay },
    { ...api, name: "kind's port mapping", address: mapped },
    { ...PLAIN, name: 'inspection page', api: 'ui', address: portNumber(link), token },
    {
      name: "envtest's placeholder",
      api: 'etcd',
      address: portNumber(placeholder.addresses[0]),
      isTls: false,
      hasHttp2: true,
      status: 501,
    },
  ];
}

/** What a plaintext port does with the connections of another user. */
async function refusingPort(): Promise<Port> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => socket.destroy());
    refuseConnection(socket, 'another user');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = (server.address() as AddressInfo).port;
  return { ...PLAIN, name: 'refusal of a user', api: 'etcd', address, hasHttp2: true, status: 403 };
}

async function main(path: string): Promise<void> {
  const [library, kit, pod] = await Promise.all([
    libraryPorts(),
    testKitPorts(),
    serveEchoPod(logger),
  ]);
  const withPod = { ...API, name: 'API server with a Pod', address: pod, weight: 10 };
  const ports: Port[] = [...library, ...kit, withPod, await refusingPort()];
  writeFileSync(`${path}.new`, JSON.stringify(ports));
  renameSync(`${path}.new`, path);
}

void main(process.argv[2] ?? '');
