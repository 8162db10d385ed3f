import type { Command } from 'commander';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../core/wire-version.js';
import { addJsonOption } from '../../arguments.js';
import { packageVersion } from '../../package-version.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';

export function setup(command: Command): void {
  addJsonOption(command).addHelpText('after', example('version', 'version --json')).action(commandAction(version));
}

async function version(_options: object, output: Output): Promise<void> {
  const release = packageVersion();
  output.result(
    { release, wireVersionMin: WIRE_VERSION_MIN, wireVersionMax: WIRE_VERSION_MAX },
    `fulcrum ${release}, wire versions ${WIRE_VERSION_MIN} to ${WIRE_VERSION_MAX}`,
  );
}
