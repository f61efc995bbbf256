/** Validates the options of an action, as faults and Pod rules have them. A mistake is a 400. */
import { OptionChecks } from '../../base/faults/options';
import { stringifyJson } from '../machinery/json';
import type { Json } from '../machinery/object';
import { badRequest } from '../machinery/status';

/** The checks of control routes. */
export const CHECKS = new OptionChecks(badRequest, (value) => stringifyJson(value as Json));

/** Rejects an unknown, invalid or missing option. The caller checks `match`. */
export const checkOptions: OptionChecks['options'] = (...given) => CHECKS.options(...given);
