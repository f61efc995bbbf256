/** The help of `npm run bench`. */
import { LAST_RELEASE } from '../cluster-test/upgrade/release';
import { CATCH_UP_PARTS } from './catch-up/scenarios';
import { CHORES_PARTS } from './chores/parts';
import { ETCD_PARTS } from './etcd/etcd';
import { FAILOVER_PARTS } from './failover/failover';
import { BUILD_PARTS } from './kubernetes/builds';
import { KUBERNETES_PARTS } from './kubernetes/kubernetes';
import { MIXED_PARTS } from './mixed/mixed';
import { NODES_PARTS } from './nodes/nodes';
import { OPERATOR_PARTS } from './operators/operators';
import { SIZES_PARTS } from './sizes/sizes';
import { UPDATES_PARTS } from './updates/updates';
import { GROWTH_PARTS } from './meter/growth/parts';
import { WORK_PARTS } from './meter/subjects';

/** Every benchmark and flag. */
export const USAGE = `\
Usage: npm run bench -- etcd [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
       npm run bench -- updates [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
       npm run bench -- mixed [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
                              [--rows REGEXP]
       npm run bench -- overload [--seconds N] [--members N] [--beside BUILD]...
       npm run bench -- work [--only PART,...] [--beside BUILD]... [--in-flight N] [--functions]
       npm run bench -- work --growth [--only PART,...] [--rows REGEXP] [--beside BUILD]...
                             [--seconds N]
       npm run bench -- backup [--gib N] [--value-bytes N] [--beside BUILD]...
       npm run bench -- catch-up [--only PART,...] [--gib N] [--seconds N] [--beside BUILD]...
       npm run bench -- sizes [--only PART,...] [--sizes SIZE,...] [--dir DIR] [--beside BUILD]...
       npm run bench -- chores [--only PART,...] [--gib N] [--members N] [--dir DIR]
                               [--beside BUILD]...
       npm run bench -- quiet [--seconds N] [--beside BUILD]...
       npm run bench -- kubernetes [--only PART,...] [--seconds N]
       npm run bench -- builds --beside BUILD... [--only PART,...] [--rounds N]
       npm run bench -- nodes [--only PART,...] [--nodes N] [--pods N] [--seconds N] [--events N]
                              [--failover] [--share N] [--beside BUILD]...
       npm run bench -- failover [--only PART,...] [--tries N]
       npm run bench -- operators [--only PART,...]
       npm run bench -- library [--rounds N] [--beside BUILD]...
       npm run bench -- testing
       npm run bench -- page [--only NAME,...] [--skip NAME,...] [--dir DIR] [--dry-run]

  etcd    three replicas beside three etcd members (from PATH), both over etcd's gRPC API;
          in the part requests, also over keelson's own protocol; the last needs kube-apiserver
          and h2load; parts: ${Object.keys(ETCD_PARTS).join(', ')}
  updates  keelson etcd beside etcd (from PATH) at the work that Kubernetes gives them;
          parts: ${Object.keys(UPDATES_PARTS).join(', ')}
  mixed   each kind of read on an idle store and beside writes, on quiet and on busy cores,
          beside etcd (from PATH); the last part needs kube-apiserver;
          parts: ${Object.keys(MIXED_PARTS).join(', ')}
  overload  acknowledged puts against the offered load, up to ten times the capacity, beside
          etcd (from PATH)
  work    calls, promises, trips through the event loop, bytes, full collections and, with Linux's
          perf, system calls, syncs and instructions of one request in each process;
          parts: ${Object.keys(WORK_PARTS).join(', ')}
  work --growth  the CPU time and memory of each feature at a usual size and at ten times that,
          beside the factor that its job needs; parts: ${Object.keys(GROWTH_PARTS).join(', ')}
  backup  a member's backup, and a restore of etcd's backup, beside etcd and etcdctl (from PATH);
          etcdutl restores if it is there
  catch-up  how soon one of three members serves again under steady updates, beside etcd and
          etcdctl (from PATH); parts: ${Object.keys(CATCH_UP_PARTS).join(', ')}
  sizes   one member of each size, beside etcd (from PATH);
          parts: ${Object.keys(SIZES_PARTS).join(', ')}
  chores  the longest wait of another client's put and get during each chore, beside etcd (from
          PATH); one member is filled and copied;
          parts: ${Object.keys(CHORES_PARTS).join(', ')}
  quiet   the bytes that reach the disk for five small updates a second: one member, three and
          openStore, beside etcd (from PATH); needs Linux, and root for loop devices
  kubernetes  keelson up beside kube-apiserver on three etcd members, driven by h2load
          (all from PATH); parts: ${Object.keys(KUBERNETES_PARTS).join(', ')}
  builds  keelson up beside other builds of it, driven by h2load (from PATH);
          parts: ${Object.keys(BUILD_PARTS).join(', ')}
  nodes   keelson up and kube-apiserver under the Lease renewals, Pod watches and status changes
          of many kubelets; parts: ${Object.keys(NODES_PARTS).join(', ')}
  failover  what API clients of the same two see when the store's leader fails;
          parts: ${Object.keys(FAILOVER_PARTS).join(', ')}
  operators  the envtest stand-ins beside kube-apiserver on one etcd without fsync
          (both from PATH); parts: ${Object.keys(OPERATOR_PARTS).join(', ')}
  library  keelson/store from its tarball beside @deno/kv, better-sqlite3 and lmdb, which npm
          installs into a temporary folder
  testing  startKeelson() beside the same: start, creates, reset, fork and memory
  page    runs the commands of docs/reference/benchmarks.md, and writes their tables into it;
          a NAME is a command's number or its first words; a second run of the same commit
          continues the first, so delete an output in .cache/performance/ to measure it again

  --only PART   these parts (default: all)
  --rows REGEXP  only the rows of mixed that match, such as "quiet: get$" or "busy: pages",
                or of work --growth, such as "^CRDs: change"
  --beside BUILD  also measure the last release (${LAST_RELEASE}), a later git revision, or the
                folder of a built checkout
  --rounds N    how often each build is measured (default 5)
  --in-flight N  requests at a time (default 1; with more, the counts vary with the batches)
  --functions   list the calls of each function, and count nothing else
  --seconds N   how long each load is measured (default 5, 15 for overload, 20 for nodes,
                0.4 for mixed, 300 for quiet); for catch-up, how long the outage lasts (default 60);
                for work --growth, the deadline of a row at one size (default 120)
  --nodes N     how many Nodes send the load (default 5000)
  --pods N      how many Pods they share (default 15000)
  --events N    add a flood of Events, with N creates in flight
  --failover    kill and pause keelson's processes under that load, while a real
                kube-controller-manager (from PATH) judges the Nodes
  --share N     with --failover, in place of --nodes and --pods: first measure the most renewals
                a second that this machine sustains, and then run as many Nodes as send that
                share of them, such as 0.2, with three Pods each
  --tries N     how often a failover is tried (default 20)
  --members N   on each side (default 3, and 1 for updates and mixed)
  --gib N       the size of the store's values (default 2, and 0.3 for backup)
  --value-bytes N  the size of each value of backup (default 8000)
  --sizes SIZE  GB of values, or millions of small keys as in 2M (default 0,0.2,2,8)
  --dir DIR     keep the filled stores there, and use those that it has
  --dry-run     list the page's commands with their numbers, and which are still to be measured`;
