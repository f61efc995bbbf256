/** Suites that also state what they expect. Their cases run in order. */
import type { Suite } from '../cases/case';
import { AGGREGATION_SUITE } from './aggregation';
import { CONVERSION_SUITES } from './conversion';
import { MATCHED_TEXT_SUITE } from './matched-texts';
import { MIGRATION_SUITE } from './migration';
import { NEW_VERSION_SUITE } from './new-version';
import { NUMBER_SUITE } from './numbers';
import { POLICY_SUITES } from './policies';
import { REQUEST_FORM_SUITE } from './request-forms';
import { SERVICE_SUITE } from './services';
import { FIXED_LATER_SUITE, SELECTOR_SUITE, VERSION_SUITE } from './versions';
import { WEBHOOK_MATCHING_SUITES } from './webhook-matching';
import { WEBHOOK_RESPONSE_SUITES } from './webhook-responses';
import { WEBHOOK_WRITE_SUITES } from './webhook-writes';

/** All scenarios. */
export const SCENARIOS: readonly Suite[] = [
  ...WEBHOOK_WRITE_SUITES,
  ...WEBHOOK_MATCHING_SUITES,
  ...WEBHOOK_RESPONSE_SUITES,
  ...POLICY_SUITES,
  ...CONVERSION_SUITES,
  MIGRATION_SUITE,
  NEW_VERSION_SUITE,
  NUMBER_SUITE,
  REQUEST_FORM_SUITE,
  AGGREGATION_SUITE,
  VERSION_SUITE,
  SELECTOR_SUITE,
  FIXED_LATER_SUITE,
  MATCHED_TEXT_SUITE,
  SERVICE_SUITE,
];
