/** Commander reads a key or value that starts with a dash as an option. This tells the user how to pass one. */
import type { Command } from 'commander';

export const DASH_HINT = 'To pass a key or value that starts with a dash, put -- after the options and before it';
/** The errors that such an argument causes: it is either no option, or missing as an argument. */
const ERROR_CODES = new Set([
  'commander.unknownOption',
  'commander.missingArgument',
  'commander.optionMissingArgument',
]);

export function explainDashArguments(command: Command): void {
  if (command.registeredArguments.length === 0) return;
  command.exitOverride((error) => {
    if (ERROR_CODES.has(error.code)) error.message += `${error.message.endsWith(')') ? '' : '.'} ${DASH_HINT}`;
    throw error;
  });
}
