/** The failover benchmark in small, with a real kube-controller-manager. It mostly waits. */
import t from 'tap';
import { missingPrograms } from '../../cluster-test/launch/programs';
import { killLeader, measureFailover, problemsOf, signalApiServer } from './failover';

const NODES = 30;
const timeout = 600_000;
const skip = missingPrograms('kube-controller-manager');
t.setTimeout(timeout);

t.test(
  'Nodes stay Ready, and watches resume even on a restarted server',
  { skip, timeout },
  async (t) => {
    const result = await measureFailover({
      nodes: NODES,
      pods: NODES,
      events: 0,
      controllerManagerFlags: [
        '--controllers=node-lifecycle-controller',
        '--leader-elect=false',
        '--node-monitor-grace-period=40s',
      ],
      stages: [
        { name: 'leader', seconds: 4, inject: killLeader },
        { name: 'kill', seconds: 2, inject: signalApiServer(0, 'SIGKILL') },
        // No watch has had a bookmark, and most no event: their positions precede the restart.
        { name: 'hang', seconds: 8, inject: signalApiServer(1, 'SIGSTOP') },
      ],
    });
    t.same(problemsOf(result, NODES), []);
    t.ok(result.watches.resumed >= NODES, 'every watch has moved');
  },
);
