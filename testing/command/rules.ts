/** The rules of the options with which a test names a command. */
import { isRecord, STRING, STRINGS, type Rule } from '../../base/arguments/check-fields';

export const COMMAND: Rule = {
  expected: "an array of a program and its arguments, such as ['node', 'operator.js']",
  accepts: (value) => STRINGS.accepts(value) && (value as string[]).length > 0,
};

export const PATH_OR_URL: Rule = {
  expected: 'a path or a file URL',
  accepts: (value) => STRING.accepts(value) || value instanceof URL,
};

export const ENVIRONMENT: Rule = {
  expected: 'an object of strings',
  accepts: (value) =>
    isRecord(value) && Object.values(value).every((each) => typeof each === 'string'),
};
