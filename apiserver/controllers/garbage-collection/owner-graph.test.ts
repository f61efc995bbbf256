/** The graph's memory of deleted owners, and its index. */
import t from 'tap';
import { OwnerGraph, type GraphNode } from './owner-graph';

const node = (uid: string, ...owners: string[]): GraphNode =>
  ({
    uid,
    resource: { keySegment: `${uid}s` },
    metadata: {},
    owners: owners.map((uid) => ({ uid, kind: uid })),
  }) as unknown as GraphNode;

t.test('an owner that is restored while a dependent lingers is no longer gone', (t) => {
  const graph = new OwnerGraph();
  graph.update(node('pod', 'owner'));
  graph.setGone('owner', 'shop', 5);
  t.equal(graph.goneAt('owner', 'shop'), 5);
  graph.update(node('owner'));
  t.notOk(graph.goneAt('owner', 'shop'));
  t.end();
});

t.test('a list of a resource concerns only its nodes and its dependents', (t) => {
  const graph = new OwnerGraph();
  const around = (kind: string): string[] =>
    graph.nodesAround({ keySegment: `${kind}s`, kind }).map(({ uid }) => uid);
  graph.update(node('set', 'app', 'set'));
  graph.update(node('pod', 'set'));
  t.same([around('set'), around('app'), around('widget')], [['set', 'pod'], ['set'], []]);
  graph.update(node('pod', 'job'));
  graph.remove('set');
  t.same([around('set'), around('app'), around('job')], [[], [], ['pod']]);
  t.end();
});
