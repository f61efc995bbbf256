// One process of a replicated counter: node member.mjs ID DIRECTORY a=HOST:PORT b=... c=...
// Set BOOTSTRAP=1 for the first start.
import { startRaftNode } from 'keelson/raft';

const [id, directory, ...members] = process.argv.slice(2);
let count = 0;

const node = await startRaftNode({
  id,
  directory,
  members: Object.fromEntries(members.map((member) => member.split('='))),
  // Only at the first start: a lost directory must be an error, and not a new counter.
  bootstrap: process.env.BOOTSTRAP === '1',
  apply: (amount) => (count += amount),
  snapshot: () => count,
  restore: (saved) => (count = saved),
});

// The parent process is the client. A real service would listen for requests here.
process.on('message', async ({ add }) => {
  const value = add === undefined ? await node.read(() => count) : await node.propose(add);
  process.send({ value, leader: node.status().leader });
});
process.on('disconnect', () => node.stop());
process.send('ready');
