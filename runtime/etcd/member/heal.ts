/** `--self-heal`: the identity of a member that starts without data. */
import { selfHeal, type HealPorts } from '../../../store/replica';
import type { FirstMember, MemberFile } from '../../data-dir/member-file';
import { joinLoginOf } from '../../replica/join-login';
import type { EtcdIdentity } from './identity';
import { joinerFile } from './join';

const RECOVERY =
  'To go on with the remaining data, restart one member that has it with --force-new-cluster, ' +
  'and then start the empty members as before. Or restore a backup with keelson snapshot restore';

/** Either founds the listed cluster, or joins the running one under a new ID. */
export async function healedIdentity(
  listed: EtcdIdentity,
  { mayFound, joinUser }: { readonly mayFound: boolean; readonly joinUser: string | undefined },
  ports: HealPorts,
): Promise<MemberFile> {
  const { clusterId, memberId, name, members } = listed;
  const addressOf = ({ address, urls }: FirstMember): string => urls?.join() ?? address;
  const [address = ''] = members.filter((each) => each.name === name).map(addressOf);
  const others = members.filter((each) => each.name !== name).map(addressOf);
  const joinLogin = joinLoginOf(joinUser);
  const options = { name, address, others, clusterId, mayFound, joinLogin, recovery: RECOVERY };
  const outcome = await selfHeal(options, ports);
  if (outcome === 'founder') return { clusterId, memberId, name, members };
  return joinerFile(listed, { ...outcome, name });
}
