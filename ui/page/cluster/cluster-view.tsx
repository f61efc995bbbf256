/** The store's members, elections and write statistics. */
import type { VNode } from 'preact';
import type { ClusterReport, Member } from '../../../apiserver/control/inspection/contract';
import { currentLeader, lagOf } from '../../model/cluster-health';
import { formatBytes } from '../../../base/encoding/format-bytes';
import { formatCount, formatLatency, formatTime } from '../../model/format';
import { LoadState } from '../components/states';
import type { Live } from '../data/use-live';
import { Plot, type PlotSpec } from './plot';

const RATE: PlotSpec = {
  title: 'Writes per second',
  format: formatCount,
  series: [
    { field: 'succeeded', label: 'succeeded', color: '--info' },
    { field: 'failed', label: 'failed (5xx)', color: '--bad' },
  ],
};

const LATENCY: PlotSpec = {
  title: 'Write latency',
  format: formatLatency,
  series: [
    { field: 'latencyMeanMs', label: 'mean', color: '--info' },
    { field: 'latencyMaxMs', label: 'max', color: '--muted' },
  ],
};

export function ClusterView({ cluster }: { cluster: Live<ClusterReport> }): VNode {
  const report = cluster.value;
  if (report === undefined) return <LoadState live={cluster} />;
  return (
    <div class={`pane sections ${cluster.error ? 'stale' : ''}`}>
      <h2>{report.storage === 'etcd' ? 'etcd members' : 'Members'}</h2>
      {report.storage === 'memory' ? (
        <p class="muted">This server keeps its data in memory, without Raft members.</p>
      ) : (
        <MemberTable members={report.members} />
      )}
      {report.writes.length > 0 && (
        <div class="plots">
          <Plot spec={RATE} report={report} />
          <Plot spec={LATENCY} report={report} />
        </div>
      )}
      {report.elections.length > 0 && <h2>Elections</h2>}
      {report.elections.toReversed().map(({ timeMs, leader, term }) => (
        <p key={term}>
          <time>{formatTime(timeMs)}</time> {leader} became leader in term {term}
        </p>
      ))}
    </div>
  );
}

function MemberTable({ members }: Pick<ClusterReport, 'members'>): VNode {
  return (
    <table class="members stacks" aria-label="Members">
      <thead>
        <tr>
          <th>Name</th>
          <th>Role</th>
          <th>Address</th>
          <th class="number">Term</th>
          <th class="number">Commit index</th>
          <th class="number">Applied index</th>
          <th class="number">Lag</th>
          <th class="number">Revision</th>
          <th class="number">Size</th>
        </tr>
      </thead>
      <tbody>
        {members.map((member) => (
          <MemberRow member={member} members={members} />
        ))}
      </tbody>
    </table>
  );
}

function MemberRow({ member, members }: { member: Member; members: readonly Member[] }): VNode {
  const isLeader = member === currentLeader(members);
  const role = member.reachable ? member.role : member.slow ? 'slow' : 'unreachable';
  const tone = isLeader ? 'good' : member.reachable ? '' : member.slow ? 'warn' : 'bad';
  return (
    <tr data-row tabIndex={-1}>
      <td>
        <strong>{member.name}</strong>
      </td>
      <td>
        <span class={`badge ${tone}`}>{role === 'leader' && !isLeader ? 'deposed' : role}</span>
      </td>
      <td class="muted target">{member.address}</td>
      {member.reachable ? (
        <>
          <td class="number" data-label="term">
            {member.term}
          </td>
          <td class="number" data-label="commit">
            {member.commitIndex}
          </td>
          <td class="number" data-label="applied">
            {member.appliedIndex}
          </td>
          <td class="number" data-label="lag">
            {formatCount(lagOf(member.appliedIndex, members))}
          </td>
          <td class="number" data-label="rev">
            {member.revision}
          </td>
          <td class="number">{formatBytes(member.databaseBytes)}</td>
        </>
      ) : (
        <td class="muted number" colSpan={6}>
          {member.reason}
        </td>
      )}
    </tr>
  );
}
