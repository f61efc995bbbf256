import { execFileSync } from 'node:child_process';
import t from 'tap';
import { freePorts } from './free-ports';

t.test('two processes never get the same port, though no server listens yet', async (t) => {
  const ours = await freePorts(300);
  const script =
    'require(process.argv[1]).freePorts(300).then((ports) => console.log("%j", ports))';
  const printed = execFileSync(process.execPath, ['-e', script, require.resolve('./free-ports')]);
  const theirs = JSON.parse(printed.toString()) as number[];
  t.equal(new Set([...ours, ...theirs]).size, 600);
});
