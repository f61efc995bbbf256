/** Where a durable server may differ from kube-apiserver. A test server never may. */
import type { Outcome } from './outcome';

/** Why a durable server's outcome may differ from the real one; undefined if it may not. */
export function durableAllowance(ours: Outcome, real: Outcome): string | undefined {
  const [status = '', first = ''] = real.lines;
  if (
    (status.startsWith('400:') || first === 'ended') &&
    ours.warnings.includes('keelson accepts this request')
  ) {
    return 'serves with a warning what earlier releases served';
  }
  if (first.startsWith('ERROR 410') && ours.lines[0] === '200:') {
    return 'resumes a watch from before its cache began';
  }
  if (
    status.startsWith('500:') &&
    ours.lines[0]?.endsWith(status.replace(/^.*?\] /, 'invalid resource version: '))
  ) {
    return 'sends 400 for a watch from a malformed resourceVersion, as earlier releases did';
  }
  return undefined;
}
