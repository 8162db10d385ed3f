/**
 * Wire protocol versions, which make a rolling upgrade possible. Each connection uses the highest version that both
 * sides support. The minimum is the version of the previous release (docs/operations/upgrade.md).
 */

export const WIRE_VERSION_MIN = 15;
export const WIRE_VERSION_MAX = 15;

/** A node's software version. */
export interface SoftwareVersion {
  /** The release, such as 0.7.0; empty if not reported. */
  readonly release: string;
  /** The highest wire version that the node supports. */
  readonly wireVersion: number;
}

/** A node's view of the software versions in its cluster. */
export interface ClusterVersions extends SoftwareVersion {
  /** The highest wire version that all members are known to support. */
  readonly commonWireVersion: number;
  /** The release that each peer last reported. */
  readonly peerReleases: Readonly<{ [node: string]: string }>;
}

const OLDEST_RELEASE = `the 0.6.0 build with wire version ${WIRE_VERSION_MIN}`;

/** Returns why a node at this wire version is refused, or undefined if it is not. */
export function oldNodeProblem(node: string, wireVersion: number): string | undefined {
  if (wireVersion >= WIRE_VERSION_MIN) return undefined;
  return (
    `node ${node} is below wire version ${WIRE_VERSION_MIN}. First upgrade every node to ${OLDEST_RELEASE} and unset ` +
    'FULCRUM_WIRE_VERSION, or stop all nodes and upgrade them together'
  );
}

/** Returns why a caller's SDK at this wire version is refused, or undefined if it is not. */
export function oldSdkProblem(wireVersion: number): string | undefined {
  if (wireVersion >= WIRE_VERSION_MIN) return undefined;
  return `this SDK is too old for the node. Upgrade fulcrum-kv or fulcrum-client to ${OLDEST_RELEASE}, or to a later release`;
}
