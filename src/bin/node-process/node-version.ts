import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import {
  supportsFeature,
  WIRE_VERSION_MAX,
  WIRE_VERSION_MIN,
  type SoftwareVersion,
  type WireFeature,
} from '../../core/wire-version.js';
import { StartFailure } from '../cluster/start-failure.js';
import { packageVersion } from '../package-version.js';
import type { NodeStoreOptions } from './node-store.js';
import { usesZones } from '../../core/members/rebalance-plan.js';
import type { MembershipConfig } from '../../core/members/membership-config.js';

/**
 * Returns this node's release and highest wire version. FULCRUM_WIRE_VERSION caps the wire version during a rolling
 * upgrade; it is not a cluster file field because the previous release must still parse that file. Throws a
 * {@link StartFailure} if the version is unsupported.
 */
export function localNodeVersion(held = process.env['FULCRUM_WIRE_VERSION']): SoftwareVersion {
  const wireVersion = Number(held || WIRE_VERSION_MAX);
  if (Number.isInteger(wireVersion) && wireVersion >= WIRE_VERSION_MIN && wireVersion <= WIRE_VERSION_MAX)
    return { release: packageVersion(), wireVersion };
  const message = `FULCRUM_WIRE_VERSION must be ${WIRE_VERSION_MIN} to ${WIRE_VERSION_MAX} in this release, not ${held}. Nothing was started.`;
  throw new StartFailure(NODE_EXIT.badConfiguration, 'INVALID_ARGUMENT', undefined, message);
}

/** Whether this node's wire version has the feature. */
export function localNodeSupports(feature: WireFeature): boolean {
  return supportsFeature(feature, localNodeVersion().wireVersion);
}

/** Throws a {@link StartFailure} if this node is held at a wire version without the cluster's zones or transactions. */
export function checkWireVersionFor({ layout, transactions }: MembershipConfig): void {
  const { wireVersion } = localNodeVersion();
  const feature = transactions ? 'transactions' : usesZones(layout) ? 'zones' : undefined;
  if (feature === undefined || supportsFeature(feature, wireVersion)) return;
  const message = `The cluster has ${feature}, which wire version ${wireVersion} lacks. Nothing was started. Unset FULCRUM_WIRE_VERSION.`;
  throw new StartFailure(NODE_EXIT.badConfiguration, 'INVALID_ARGUMENT', undefined, message);
}

/**
 * Chooses the store's format features. Value files and record headers are enabled only once every node supports them,
 * so that an unfinished upgrade can be rolled back without a conversion. A node that is pinned to an older wire version
 * converts its store back.
 */
export function storeFormatAt(
  commonWireVersion: () => number | undefined,
): Pick<NodeStoreOptions, 'valueFiles' | 'recordHeaders'> {
  const useOf = (feature: WireFeature): NodeStoreOptions['valueFiles'] =>
    localNodeSupports(feature) ? () => supportsFeature(feature, commonWireVersion() ?? WIRE_VERSION_MIN) : 'remove';
  return { valueFiles: useOf('valueFiles'), recordHeaders: useOf('recordHeaders') };
}
