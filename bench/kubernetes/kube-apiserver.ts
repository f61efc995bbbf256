/** kube-apiserver from PATH on three etcd members, with RBAC and otherwise default settings. */
import { prepareKubeApiserver } from '../../cluster-test/launch/kube-apiserver';
import {
  benchUsers,
  grantAdmin,
  type ApiCluster,
  type ApiTarget,
  type BenchUser,
} from '../harness/api-cluster';
import { startEtcdMembers } from '../harness/etcd-cluster';

/** Waits until the API is ready for `users`. Without `etcdServers` it starts three members too. */
export async function startKubeApiserver(
  users: readonly BenchUser[],
  etcdServers?: readonly string[],
): Promise<ApiCluster> {
  const members = etcdServers === undefined ? await startEtcdMembers() : [];
  const launch = await prepareKubeApiserver(benchUsers(users));
  const { url, authority, workspace } = launch;
  const target = (token: string): ApiTarget => ({ url, authority, token });
  const close = async (): Promise<void> => {
    await Promise.all([workspace, ...members].map((each) => each.close()));
  };
  try {
    const storage = etcdServers ?? members.map((member) => member.url);
    const { pid } = await launch.start([`--etcd-servers=${storage.join(',')}`]);
    await grantAdmin(target('root'), users);
    const pids = [pid, ...members.map((member) => member.process.pid)];
    return { directory: workspace.directory, apiServer: pid, pids, target, close };
  } catch (error) {
    await close();
    throw error;
  }
}
