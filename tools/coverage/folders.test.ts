import t from 'tap';
import { formatByFolder } from './folders';

t.test('lines are summed two folders deep', (t) => {
  const files = new Map([
    ['store/state/sweep/a.ts', { total: 10, covered: 5 }],
    ['store/state/b.ts', { total: 30, covered: 30 }],
    ['store/c.ts', { total: 10, covered: 0 }],
    ['raft/d.ts', { total: 50, covered: 50 }],
  ]);
  t.strictSame(formatByFolder(files).replace(/ +/g, ' ').split('\n'), [
    'folder % missed lines',
    'raft/ 100.0 0 50',
    'store/ 70.0 15 50',
    ' store/state/ 87.5 5 40',
    'all 85.0 15 100',
  ]);
  t.end();
});
