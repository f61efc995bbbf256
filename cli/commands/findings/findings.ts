/** `keelson findings`: reads a server's findings and prints them. */
import type { FindingPage } from '../../../apiserver/control';
import { CLIENT_KINDS } from '../../../apiserver/control/finding-contract';
import { ControlClient, type CallOptions } from '../../../admin/api/client';
import type { ControlTarget } from '../../../setup/kubeconfig/control-target';
import { formatFindings, type AllFindings } from '../../../admin/api/format-findings';
import { findControlTarget, type TargetOptions } from '../../../admin/api/target';
import { hubIn } from '../../../runtime/store-faults/call-hub';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { STORE_FINDING_KINDS, type StoreFinding } from '../../../store/faults/contract';
import type { FindingFlags } from '../../flags/finding-flags';
import { printError, printJson, printLines } from '../../output/print';
import { askAll } from '../fault/targets';

export interface FindingsFlags extends TargetOptions, FindingFlags {
  readonly acrossResets?: boolean;
  readonly output: 'text' | 'json';
}

/** Sets the exit code as `--fail-on-findings` asks. */
export async function runFindings(flags: FindingsFlags): Promise<void> {
  const askApi = async (): Promise<FindingPage> => {
    const target = findControlTarget(flags);
    const page = await fetchFindings(target, flags);
    await warnIfUnfindable(target, flags);
    return page;
  };
  const askStore = async (): Promise<StoreFinding[]> =>
    (await hubIn(dataPaths(flags.dataDir).root)('findings', [])) as StoreFinding[];
  const { ofApi, ofStore = [] } = await askAll(flags, askApi, askStore);
  const page = {
    items: [],
    truncated: [],
    ...ofApi,
    ...(ofStore.length > 0 && { store: ofStore }),
  };
  if (flags.output === 'json') printJson(page);
  else printLines(formatFindings(page) || 'No findings.');
  if (isFailure(page, flags)) process.exitCode = 1;
}

/** Calls the route over a connection of its own. */
export async function fetchFindings(
  target: ControlTarget,
  {
    acrossResets,
    finalizerTimeout,
    idleTimeoutMs,
  }: Pick<FindingsFlags, 'acrossResets' | 'finalizerTimeout'> & Pick<CallOptions, 'idleTimeoutMs'>,
  deleted = false,
): Promise<FindingPage> {
  const client = new ControlClient(target);
  try {
    return await client.call<FindingPage>('GET', 'findings', {
      query: { acrossResets, finalizerMs: finalizerTimeout, workloads: true, deleted },
      idleTimeoutMs,
    });
  } finally {
    client.close();
  }
}

/** Whether `--fail-on-findings` applies to one of the findings. */
export function isFailure(page: AllFindings, { failOnFindings = [] }: FindingFlags): boolean {
  const { workloads = [], differences = [], store = [] } = page;
  const items = [...page.items, ...store];
  if (failOnFindings === true)
    return items.length > 0 || differences.some(({ kind }) => kind === 'false-pass');
  return [...items, ...workloads, ...differences].some(({ kind }) => failOnFindings.includes(kind));
}

/** Whether `--fail-on-findings` asks for a verdict, so that findings must not be lost. */
export function needsFindings({ failOnFindings = [] }: FindingFlags): boolean {
  return failOnFindings === true || failOnFindings.length > 0;
}

/** Warns of a `--fail-on-findings` that could never fail on this server. */
export async function warnIfUnfindable(
  target: ControlTarget,
  { failOnFindings: kinds }: FindingFlags,
): Promise<void> {
  if (typeof kinds !== 'object' || kinds.length === 0) return;
  if ([...CLIENT_KINDS, ...STORE_FINDING_KINDS].some((kind) => kinds.includes(kind))) return;
  const client = new ControlClient(target);
  try {
    const { routes } = await client.call<{ routes: readonly string[] }>('GET', '');
    if (routes.some((route) => route.endsWith('/pod-rules'))) return;
    printError(
      `keelson: warning: --fail-on-findings=${kinds.join()} needs a server with --workloads.`,
    );
  } finally {
    client.close();
  }
}
