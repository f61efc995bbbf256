/** OpenStack's tooz coordinates over the JSON gateway, to which it sends lease IDs as numbers. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import t from 'tap';
import { ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(300_000);

/** Debian's packages install for this interpreter, which need not be the first on PATH. */
const PYTHON = '/usr/bin/python3';

/** Two coordinators, each on its own replica, contend for a lock and share a group. */
const PROGRAM = `
import json, sys
import etcd3gw
from tooz import coordination

# In Debian 12, this factory lacks an argument that tooz passes. The class takes it.
etcd3gw.client = etcd3gw.Etcd3Client

a, b = [coordination.get_coordinator(url, name) for url, name in zip(sys.argv[1:], [b'a', b'b'])]
a.start()
b.start()
seen = {}
held, wanted = a.get_lock(b'lock'), b.get_lock(b'lock')
seen['acquired'] = held.acquire(blocking=False)
seen['contended'] = wanted.acquire(blocking=False)
seen['renewed'] = held.heartbeat()
seen['released'] = held.release()
seen['handedOver'] = wanted.acquire(blocking=False)

members = lambda: sorted(name.decode() for name in a.get_members(b'group').get())
a.create_group(b'group').get()
a.join_group(b'group').get()
b.join_group(b'group', {'zone': 'west'}).get()
b.heartbeat()
seen['members'] = members()
seen['capabilities'] = a.get_member_capabilities(b'group', b'b').get()
b.leave_group(b'group').get()
seen['remaining'] = members()
print(json.dumps(seen))
`;

const isInstalled = spawnSync(PYTHON, ['-c', 'import tooz, etcd3gw']).status === 0;
const skip = !isInstalled && 'not installed: python3-tooz, python3-etcd3gw';

t.test('tooz takes locks and tracks groups', { skip }, async (t) => {
  const cluster = await ProcessCluster.start(['--apiservers', '0']);
  t.teardown(() => cluster.destroy());
  const { endpoints, ca, cert, key } = cluster.upFile().etcd!;
  const query = `api_version=v3beta&ca_cert=${ca}&cert_cert=${cert}&cert_key=${key}`;
  const urls = endpoints.split(',').map((endpoint) => `etcd3+https://${endpoint}?${query}`);
  // Python's HTTP client would take a proxy and its CAs from the environment.
  const { stdout } = await promisify(execFile)(PYTHON, ['-c', PROGRAM, ...urls], { env: {} });
  t.same(JSON.parse(stdout), {
    acquired: true,
    contended: false,
    renewed: true,
    released: true,
    handedOver: true,
    members: ['a', 'b'],
    capabilities: { zone: 'west' },
    remaining: ['a'],
  });
});
