/** Implements membership changes in the Admin service (proto/admin.proto). */
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import { parseAddress } from '../../../core/cluster-file/address.js';
import { NAME_PATTERN } from '../../../core/cluster-file/schema.js';
import { explain, retryableRefusal, type ErrorDetails } from '../../../core/errors.js';
import type { MemberAddress, ConfigChange } from '../../../core/members/rebalance-plan.js';
import type { AdminService, RefusedChange } from '../../../ports/admin.js';
import { failure, refusal } from '../grpc-errors.js';
import type { Zones } from '../../../core/placement/zones.js';
import { NODES_MAX } from '../../../core/defaults.js';

interface ChangeRequest {
  /** Unknown enum values arrive as numbers. */
  readonly action:
    | 'ADD'
    | 'REMOVE'
    | 'REPLICAS'
    | 'ACCEPT_LOSS'
    | 'ZONES'
    | 'ENABLE_TRANSACTIONS'
    | 'ACTION_UNSPECIFIED'
    | number;
  readonly node: string;
  readonly at: MemberAddress | null;
  readonly replicas: number;
  readonly lost: readonly string[];
  readonly zone: string;
  readonly zones: Zones;
}

const NODE_NAME = new RegExp(NAME_PATTERN);

export function changeMembersHandler(admin: AdminService) {
  return ({ request }: ServerUnaryCall<ChangeRequest, object>, answer: sendUnaryData<object>): void => {
    const change = parseMemberChange(request);
    if (typeof change === 'string') return answer(refusal('INVALID_ARGUMENT', explain(change, 'Nothing was changed.')));
    admin.changeMembers(change, (refused) => {
      if (refused === undefined) answer(null, {});
      else answer(failure(errorOf(refused, change)));
    });
  };
}

/** Returns why this node cannot link to a new node at these addresses, or undefined if it can. */
export type LinkCheck = (node: string, at: MemberAddress) => Promise<string | undefined>;

export function checkLinkHandler(linkProblem: LinkCheck) {
  return ({ request }: ServerUnaryCall<ChangeRequest, object>, answer: sendUnaryData<object>): void => {
    const change = request.action === 'ADD' ? parseMemberChange(request) : undefined;
    if (typeof change !== 'object' || change.kind !== 'add')
      return answer(refusal('INVALID_ARGUMENT', typeof change === 'string' ? change : 'action must be ADD'));
    void linkProblem(change.node, change.at).then((problem) => {
      if (problem === undefined) return answer(null, {});
      const remedy = 'Check the name, the firewall and the certificate, or join with another --host.';
      answer(failure(retryableRefusal('UNAVAILABLE', explain(problem, 'The membership is unchanged', remedy))));
    });
  };
}

function errorOf({ code, reason }: RefusedChange, { kind }: ConfigChange): ErrorDetails {
  const effect = kind === 'enable-transactions' ? 'Nothing was changed' : 'The membership is unchanged';
  const [definite, retryable] = [code !== 'OUTCOME_UNKNOWN', code !== 'INVALID_ARGUMENT'];
  const message = definite
    ? `${effect}: ${reason}.${retryable ? ' Retry the request.' : ''}`
    : `The membership change may or may not have been accepted: ${reason}. Retry the same request.`;
  return { code, message, definite, retryable };
}

/** Returns the parsed change, or an error message if the request is invalid. */
function parseMemberChange({ action, node, at, replicas, lost, zone, zones }: ChangeRequest): ConfigChange | string {
  switch (action) {
    case 'ADD': {
      if (!NODE_NAME.test(node)) return `${JSON.stringify(node)} is not a valid node name`;
      if (zone !== '' && !NODE_NAME.test(zone)) return invalidName(zone);
      const wrong =
        at === null ? 'none' : [at.address, at.clients, at.http].find((one) => parseAddress(one) === undefined);
      return wrong === undefined
        ? { kind: 'add', node, at: at!, ...(zone !== '' && { zone }) }
        : `the addresses of ${node} must be host:port, not ${wrong}`;
    }
    case 'REMOVE':
      return { kind: 'remove', node };
    case 'REPLICAS':
      return replicas > 0 ? { kind: 'replicas', replicas } : 'the replication factor must be at least 1';
    case 'ACCEPT_LOSS':
      return lost.length > 0 ? { kind: 'accept-loss', lost } : 'ACCEPT_LOSS requires at least one node name';
    case 'ZONES':
      return zonesProblem(zones) ?? { kind: 'zones', zones };
    case 'ENABLE_TRANSACTIONS':
      return { kind: 'enable-transactions' };
    default:
      return 'action must be ADD, REMOVE, REPLICAS, ZONES, ACCEPT_LOSS or ENABLE_TRANSACTIONS';
  }
}

function zonesProblem(zones: Zones): string | undefined {
  const entries = Object.entries(zones);
  if (entries.length === 0 || entries.length > NODES_MAX) return `ZONES requires the zones of 1 to ${NODES_MAX} nodes`;
  const wrong = entries.flat().find((name) => !NODE_NAME.test(name));
  return wrong === undefined ? undefined : invalidName(wrong);
}

function invalidName(name: string): string {
  return `${JSON.stringify(name.slice(0, 80))} is not a valid name: use 1 to 64 letters, digits, "-" or "_"`;
}
