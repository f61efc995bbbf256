/** The Status of an `error` fault, with the reason that clients expect for its code. */
import { alreadyExists, ApiError, notFound, objectModified } from '../../machinery/status';
import type { RequestSubject } from '../inspection/contract';
import type { ErrorAction } from './spec';

const REASONS: Readonly<Record<number, string>> = {
  400: 'BadRequest',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'NotFound',
  405: 'MethodNotAllowed',
  406: 'NotAcceptable',
  409: 'Conflict',
  410: 'Expired',
  413: 'RequestEntityTooLarge',
  415: 'UnsupportedMediaType',
  422: 'Invalid',
  429: 'TooManyRequests',
  500: 'InternalError',
  503: 'ServiceUnavailable',
  504: 'Timeout',
};

/** Builders of Kubernetes' own errors, by reason. Clients match on their messages too. */
const STANDARD_ERRORS = new Map([
  ['AlreadyExists', alreadyExists],
  ['Conflict', objectModified],
  ['NotFound', notFound],
]);

/** Fills in what the action leaves open. */
export function injectedError(action: ErrorAction, subject: RequestSubject, id: string): ApiError {
  const { code, retryAfterSeconds = code === 429 ? 1 : undefined } = action;
  const isNameTaken = code === 409 && subject.verb === 'create' && subject.subresource === '';
  const reason = action.reason ?? (isNameTaken ? 'AlreadyExists' : (REASONS[code] ?? ''));
  const standard = STANDARD_ERRORS.get(reason)?.(subject, subject.name).status;
  return new ApiError({
    code,
    reason,
    message: action.message ?? standard?.message ?? `injected by keelson fault ${id}`,
    details: {
      ...standard?.details,
      ...(retryAfterSeconds === undefined ? {} : { retryAfterSeconds }),
    },
  });
}
