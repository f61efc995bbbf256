import t from 'tap';
import { StaleUses } from './stale-uses';

t.test('a patch may break the types, but not use what the code lacks', (t) => {
  const root = t.testdir({ 'batch.ts': 'export const batch = { applied: 1 };' });
  const uses = new StaleUses(root, { lib: ['lib.es5.d.ts'], types: [], noUnusedLocals: true });
  const find = (line: string) =>
    uses.find(new Map([['code.ts', `import { batch } from './batch';\n${line}`]]));

  t.strictSame(find('const unused: string = batch.applied;'), []);
  t.match(find('batch.position.applied;'), [/'position' does not exist/]);
  t.match(find('NAMESPACE.lease;'), [/Cannot find name 'NAMESPACE'/]);
  t.end();
});
