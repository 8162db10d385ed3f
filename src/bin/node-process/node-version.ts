import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN, type SoftwareVersion } from '../../core/wire-version.js';
import { StartFailure } from '../cluster/start-failure.js';
import { packageVersion } from '../package-version.js';

/**
 * Returns this node's release and highest wire version. FULCRUM_WIRE_VERSION caps the wire version during a rolling
 * upgrade; it is not a cluster file field because the previous release must still parse that file. Throws a
 * {@link StartFailure} if the version is unsupported.
 */
export function localNodeVersion(held = process.env['FULCRUM_WIRE_VERSION']): SoftwareVersion {
  const wireVersion = Number(held || WIRE_VERSION_MAX);
  if (Number.isInteger(wireVersion) && wireVersion >= WIRE_VERSION_MIN && wireVersion <= WIRE_VERSION_MAX)
    return { release: packageVersion(), wireVersion };
  const message = `FULCRUM_WIRE_VERSION must be from ${WIRE_VERSION_MIN} to ${WIRE_VERSION_MAX} in this release, not ${held}. Nothing was started. Unset it, after upgrading every node to 0.6.0 or stopping them all.`;
  throw new StartFailure(NODE_EXIT.badConfiguration, 'INVALID_ARGUMENT', undefined, message);
}
