/** The graph's memory of deleted owners. */
import t from 'tap';
import { OwnerGraph, type GraphNode } from './owner-graph';

const node = (uid: string, ...owners: string[]): GraphNode =>
  ({ uid, metadata: {}, owners: owners.map((uid) => ({ uid })) }) as unknown as GraphNode;

t.test('an owner that is restored while a dependent lingers is no longer gone', (t) => {
  const graph = new OwnerGraph();
  graph.update(node('pod', 'owner'));
  graph.setGone('owner', 'shop', 5);
  t.equal(graph.goneAt('owner', 'shop'), 5);
  graph.update(node('owner'));
  t.notOk(graph.goneAt('owner', 'shop'));
  t.end();
});
