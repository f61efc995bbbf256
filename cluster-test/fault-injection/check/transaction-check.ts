/**
 * Checks transaction atomicity at every revision: transfers between accounts preserve the total
 * balance, and lists only grow by appending.
 */
import { BANK, LISTS } from '../history/places';
import { eventOf, shown, type Breaches } from './breaches';
import type { Step, Timeline } from './timeline';

const RULE = 'transactions are atomic';

/** Checks the bank and list invariants in one pass over the timeline. */
export function checkTransactions({ steps }: Timeline, breaches: Breaches): void {
  let total: number | undefined;
  let balance = 0;
  steps.forEach((step, index) => {
    if (step.key.startsWith(LISTS)) checkGrowth(step, breaches);
    if (!step.key.startsWith(BANK)) return;
    balance += balanceOf(step) - balanceOf(step.before);
    const { revision } = step;
    if (steps[index + 1]?.revision === revision) return;
    total ??= balance;
    if (balance === total) return;
    breaches.add(
      RULE,
      `The accounts had ${total} together, and ${balance} at revision ${revision}`,
      steps.slice(Math.max(0, index - 3), index + 1).flatMap((each) => {
        return each.revision === revision ? [eventOf(each.before), eventOf(each)] : [];
      }),
    );
    total = balance;
  });
}

function checkGrowth(step: Step, breaches: Breaches): void {
  const before = step.before?.value ?? '';
  const isLonger = before === '' ? !step.value.includes(' ') : step.value.startsWith(`${before} `);
  if (isLonger) return;
  breaches.add(
    RULE,
    `${step.key} was ${shown(before)}, and became ${shown(step.value)}: the list is append-only`,
    [eventOf(step.before), eventOf(step)],
  );
}

function balanceOf(step: Step | undefined): number {
  return step === undefined || step.value === '' ? 0 : Number.parseInt(step.value, 10);
}
