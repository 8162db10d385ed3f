/** A gRPC client for one node's Admin service (proto/admin.proto). */
import { explain, FulcrumError, permanentRefusal } from '../../../core/errors.js';
import type { ScrubStep } from '../../../core/live/damage-stats.js';
import type { ConfigChange, MemberAddress } from '../../../core/members/rebalance-plan.js';
import type { Policy } from '../../../core/policy.js';
import type { ValueEncoding } from '../../../core/register/state.js';
import { oldNodeProblem } from '../../../core/wire-version.js';
import type {
  AdminCalls,
  BallotPage,
  ConflictPage,
  NodeReport,
  PolicyStep,
  RecordReport,
  RecordsRequest,
  ReportedConflict,
  ReportedSide,
  UserReport,
} from '../../../ports/admin.js';
import type { ReportedCopy } from '../../../core/live/replica-comparison.js';
import type { InspectReport } from '../../../ports/inspect.js';
import type { Credentials } from '../../../ports/tls.js';
import type { UserChange } from '../../../ports/access.js';
import type { ValueCodec } from '../../../ports/value-codec.js';
import { errorFromTrailers, fromGrpc } from '../grpc-errors.js';
import { GrpcStatusError } from '../client-session.js';
import { ADMIN_SERVICE } from '../grpc-services.js';
import { createDialer } from '../tls.js';
import { AdminConnection } from './admin-connection.js';
import { runAfterDnsLookup } from './channel-target.js';
import type { Membership } from '../../../core/placement/ring.js';
import type { MarkReport, MarkRequest } from '../../../core/transaction/mark-change.js';

/** Admin methods that may change state, so a lost response leaves their outcome unknown. */
const STATE_CHANGING_METHODS: readonly Method[] = ['ChangePolicy', 'Conflicts', 'ChangeMembers', 'ChangeUser'];

/** Calls one node's Admin gRPC service. Failed calls reject with a FulcrumError. */
export class AdminClient implements AdminCalls {
  readonly #connection: AdminConnection;
  readonly #address: string;
  readonly #codec: ValueCodec;

  /** Connects on the first call. `codec` decodes conflict values. Without `credentials` the connection is plaintext. */
  constructor(address: string, codec: ValueCodec, credentials?: Credentials) {
    this.#address = address;
    this.#codec = codec;
    this.#connection = new AdminConnection(address, createDialer(credentials)(address));
  }

  async status(timeoutMs: number): Promise<NodeReport> {
    const report = await this.#callMethod<NodeReport>('Status', {}, timeoutMs);
    const tooOld = oldNodeProblem(report.node, report.wireVersion);
    if (tooOld !== undefined) throw permanentRefusal('UNAVAILABLE', tooOld);
    const members = withoutEmptyZones(report.members);
    const { goal, next } = members;
    return {
      ...report,
      members: { ...members, goal: goal && withoutEmptyZones(goal), next: next && withoutEmptyZones(next) },
    };
  }

  changePolicy(
    policy: Policy,
    timeoutMs: number,
    onStep: (step: PolicyStep) => void = () => undefined,
  ): Promise<PolicyStep> {
    return this.#callMethod('ChangePolicy', { policy }, timeoutMs, onStep);
  }

  async conflicts(after: string, limit: number, timeoutMs: number): Promise<ConflictPage> {
    const { conflicts, next } = await this.#callMethod<ConflictsReply>('Conflicts', { after, limit }, timeoutMs);
    return { conflicts: conflicts.map((one) => this.#decodeConflict(one)), next };
  }

  ballots(from: string, timeoutMs: number): Promise<BallotPage> {
    return this.#callMethod('Ballots', { from }, timeoutMs);
  }

  records(request: RecordsRequest, timeoutMs: number): Promise<RecordReport> {
    return this.#callMethod('Records', request, timeoutMs);
  }

  marks(request: MarkRequest, timeoutMs: number): Promise<MarkReport> {
    return this.#callMethod('Marks', request, timeoutMs);
  }

  /** Reads the node's own copy of a key, and the key's placement. */
  async inspect(key: string, timeoutMs: number): Promise<InspectReport> {
    const { copy, ...placement } = await this.#callMethod<InspectReply>('Inspect', { key }, timeoutMs);
    if (copy === null) return { ...placement, copy };
    const { value: bytes, encoding, ...rest } = copy;
    const value = copy.content === 'value' ? this.#decodeValue(bytes, encoding) : undefined;
    return { ...placement, copy: { ...rest, value, valueBytes: bytes.length } };
  }

  scrub(timeoutMs: number, onStep: (step: ScrubStep) => void): Promise<ScrubStep> {
    return this.#callMethod('Scrub', {}, timeoutMs, onStep);
  }

  async changeMembers(change: ConfigChange, timeoutMs: number): Promise<void> {
    const { kind, ...rest } = change;
    await this.#callMethod('ChangeMembers', { action: kind.toUpperCase().replace('-', '_'), ...rest }, timeoutMs);
  }

  async checkLink(node: string, at: MemberAddress, timeoutMs: number): Promise<void> {
    await this.#callMethod('CheckLink', { action: 'ADD', node, at }, timeoutMs);
  }

  users(timeoutMs: number): Promise<UserReport> {
    return this.#callMethod('Users', {}, timeoutMs);
  }

  async changeUser({ action, ...rest }: UserChange, timeoutMs: number): Promise<string> {
    const { grants, ...named } = { grants: undefined, ...rest };
    const request = { action: action.toUpperCase(), ...named, ...grants };
    const { token } = await this.#callMethod<{ readonly token: string }>('ChangeUser', request, timeoutMs);
    return token;
  }

  close(): void {
    this.#connection.close();
  }

  /** Calls a method and returns its last reply. `onStep` receives every reply. */
  #callMethod<T>(method: Method, request: object, timeoutMs: number, onStep?: (reply: T) => void): Promise<T> {
    const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE[method]!;
    return runAfterDnsLookup(this.#address, async () => {
      if (this.#connection.isClosed)
        throw permanentRefusal(
          'UNAVAILABLE',
          explain(`The connection to ${this.#address} is closed`, 'Nothing was sent.'),
        );
      let last: T | undefined;
      try {
        const received = (message: Buffer): void => {
          last = responseDeserialize(message) as T;
          onStep?.(last);
        };
        await this.#connection.call(path, requestSerialize(request), timeoutMs, received, method === 'Scrub');
        if (last === undefined)
          throw method === 'ChangePolicy' ? this.#noPolicyReplyError() : new Error('no reply was sent');
        return last;
      } catch (error) {
        throw this.#errorOf(error, !STATE_CHANGING_METHODS.includes(method));
      }
    });
  }

  /**
   * Converts a gRPC error to a FulcrumError. `definite` (the call certainly changed nothing) is the fallback if the
   * node did not report the outcome.
   */
  #errorOf(error: unknown, definite: boolean): FulcrumError {
    if (!(error instanceof GrpcStatusError)) return fromGrpc(error, this.#address, definite);
    return errorFromTrailers(error) ?? fromGrpc(error, this.#address, definite);
  }

  #noPolicyReplyError(): FulcrumError {
    const message = `${this.#address} reported no progress on the policy change, which may still be running. Check the current policy.`;
    return new FulcrumError({ code: 'UNAVAILABLE', message, definite: false, retryable: true });
  }

  #decodeConflict({ discarded, winner, ...rest }: ConflictMessage): ReportedConflict {
    return { ...rest, discarded: this.#decodeConflictSide(discarded), winner: this.#decodeConflictSide(winner) };
  }

  #decodeConflictSide({ value, encoding, ...rest }: ConflictSideMessage): ReportedSide {
    const isComplete = !rest.deleted && value.length === rest.valueBytes;
    return { ...rest, value: isComplete ? this.#decodeValue(value, encoding) : undefined };
  }

  #decodeValue(value: Buffer, encoding: string): unknown {
    try {
      return this.#codec.decode(value, encoding.toLowerCase() as ValueEncoding);
    } catch {
      return value;
    }
  }
}

/** Protobuf decodes absent maps and lists as empty ones. This removes them again. */
function withoutEmptyZones<T extends Membership>({ zones, placement, targetPlacement, ...rest }: T): T {
  const fields = Object.entries({ zones, placement, targetPlacement });
  return { ...(rest as T), ...Object.fromEntries(fields.filter(([, value = []]) => Object.keys(value).length > 0)) };
}

type Method =
  | 'Status'
  | 'ChangePolicy'
  | 'Conflicts'
  | 'Ballots'
  | 'Records'
  | 'Marks'
  | 'Inspect'
  | 'Scrub'
  | 'ChangeMembers'
  | 'CheckLink'
  | 'Users'
  | 'ChangeUser';

interface ConflictSideMessage extends Omit<ReportedSide, 'value'> {
  readonly value: Buffer;
  readonly encoding: string;
}

interface ConflictMessage extends Omit<ReportedConflict, 'discarded' | 'winner'> {
  readonly discarded: ConflictSideMessage;
  readonly winner: ConflictSideMessage;
}

interface InspectReply extends Omit<InspectReport, 'copy'> {
  readonly copy: (Omit<ReportedCopy, 'value' | 'valueBytes'> & Pick<ConflictSideMessage, 'value' | 'encoding'>) | null;
}

interface ConflictsReply {
  readonly conflicts: readonly ConflictMessage[];
  readonly next: string;
}
