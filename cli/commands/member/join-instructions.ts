/** What `keelson member add` prints about starting the new member. */
import { memberOf, type AddedMember } from '../../../admin/members';
import { bundleDirectory } from '../../../setup/machines/admin-directory';
import { hostOf } from '../../../setup/machines/plan';
import type { StoreOptions } from '../../../setup/settings/options';
import { peerNameOf } from '../../../setup/pki/pki';
import { memberIdName } from '../../../store/replica/withdrawal/records';
import { NO_FLAGS_NOTE, serveCommand } from '../../output/bundles';
import { quoteForShell } from '../../../base/encoding/shell';

/** No lines for a local cluster, where `keelson up` starts the member. */
export function* joinInstructions(
  name: string,
  { list, clusterId, hasBundle }: AddedMember,
  flags: StoreOptions,
): Generator<string> {
  const host = hostOf(memberOf(list, name).address);
  if (hasBundle) {
    const bundle = bundleDirectory(flags.dataDir, name);
    yield `Copy ${bundle} to ${host}: to the same path, or to /var/lib/keelson for systemd.`;
    yield `Start it with: ${serveCommand(flags.dataDir, name)}`;
    yield `Add the flags of serve that the other machines have. ${NO_FLAGS_NOTE}`;
    yield `Then run: keelson member promote ${name} --wait --data-dir ${quoteForShell(flags.dataDir)}`;
    return;
  }
  if (flags.endpoints === undefined) return;
  const members = list.members.map((each) => `${each.name}/${each.memberId}=${each.address}`);
  const args = ['--name', name, '--join', '--members', members.join(',')];
  args.push('--cluster-id', clusterId, '--member-dir', name);
  if (flags.insecurePlaintext === true || flags.ca === undefined) {
    args.push('--insecure-plaintext');
    if (flags.user !== undefined) yield 'Set KEELSON_JOIN_USER=NAME:PASSWORD for its first start.';
  } else {
    yield `On ${host} it needs ${flags.ca}, and from that CA ${name}.crt and ${name}.key, for ` +
      `server and client use with the DNS names ${name}, ${peerNameOf(clusterId)} and ` +
      `${memberIdName(memberOf(list, name).memberId)}.`;
    args.push('--ca', flags.ca, '--cert', `${name}.crt`, '--key', `${name}.key`);
  }
  yield `Start it with: keelson replica ${args.map(quoteForShell).join(' ')}`;
}
