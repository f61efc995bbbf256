import t from 'tap';
import { realCredentials } from '../../../base/node';
import { askEndpoint, askTicket, createKvClient, serveStatusOnly, withLogin } from '..';
import { storeError } from '../../errors';
import { SimReplicas } from '../../test-support/sim-replicas';
import { writeServerMessage } from '../codec/server-codec';
import { FrameCork } from '../frame-cork';
import { toWireFailure } from '../wire-failure';

t.test('another cluster at an advertised address does not get the password', async (t) => {
  const cluster = new SimReplicas('login', 3);
  cluster.credentials = realCredentials(4);
  await cluster.startAll();
  const leader = await cluster.leader();
  const { simulator } = cluster;
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  const status = await run(leader.replica!.status());
  const process = simulator.process('client');
  const { clock } = process;
  const plain = cluster.network.of(process);
  const edges = {
    clock,
    random: simulator.random,
    network: withLogin(plain, { user: 'root', password: 'hunter2' }),
  };
  const kv = createKvClient({ ...edges, endpoints: [leader.address], followsMembers: true });
  await run(kv.memberList());

  for (const each of cluster.members) cluster.kill(each);
  const { address } = cluster.members.find((each) => each !== leader)!;
  const seen = { link: false, password: false };
  const foreign = { ...status, clusterId: '00000000000000c2' };
  let isDenying = false;
  const failure = toWireFailure(storeError('STORE_AUTH_REFUSED', 'denied'));
  await run(
    plain.listen(address, (link) => {
      seen.link = true;
      const handler = serveStatusOnly(link, clock, foreign, () => true);
      const onFrame = (frame: Uint8Array): void => {
        seen.password ||= Buffer.from(frame).includes('hunter2');
        handler.onFrame(frame);
        if (!isDenying) return;
        const cork = new FrameCork(link);
        writeServerMessage(cork.writer, 1, { kind: 'failure', failure });
        cork.touch();
      };
      return { ...handler, onFrame };
    }),
  );
  const seenIn = async (work: Promise<unknown>) => {
    Object.assign(seen, { link: false, password: false });
    await run(work.catch(() => undefined));
    return seen;
  };
  const withheld = { link: true, password: false };
  const expecting = { ...edges, expectedClusterId: status.clusterId };
  t.same(await seenIn(kv.currentRevision()), withheld, 'a failover');
  t.same(await seenIn(kv.ownMemberListAt(address)), withheld, 'a question to one member');
  t.ok((await seenIn(kv.memberListAt(address))).password, "the caller's own address gets it");
  kv.close();
  const pinned = createKvClient({ ...expecting, endpoints: [address] });
  t.same(await seenIn(pinned.currentRevision()), withheld, 'a first connection');
  pinned.close();
  const asked = askEndpoint(expecting, address, 1_000);
  t.same(await seenIn(asked), withheld, 'a status');
  t.match(await asked, { reachable: false, reason: 'another cluster' });
  t.ok((await seenIn(askEndpoint(edges, address, 1_000))).password, 'a given endpoint gets it');

  isDenying = true;
  const ticket = askTicket(expecting, address, '00000000000000ee', 1_000);
  t.same(await seenIn(ticket), withheld, 'a request to join');
  t.strictSame(await ticket, {}, "another cluster's denial does not count");
  const own = { ...edges, expectedClusterId: foreign.clusterId };
  t.strictSame(await run(askTicket(own, address, '00000000000000ee', 1_000)), { denial: 'denied' });
});
