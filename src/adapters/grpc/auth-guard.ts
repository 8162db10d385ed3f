/** Authenticates and authorizes gRPC calls, and rechecks open streams when users change. */
import type { Metadata, sendUnaryData, UntypedHandleCall } from '@grpc/grpc-js';
import { ALL_RIGHTS, type Right } from '../../core/access/permissions.js';
import { REQUIRED_RIGHTS, type KeyUse } from '../../core/access/required-rights.js';
import type { Access, Identity } from '../../ports/access.js';
import { failure, refusal, type CallStatus } from './grpc-errors.js';
import { parseRequest } from './request-parsing.js';

/** The subset of a grpc-js call that this module uses. */
interface Call {
  readonly metadata: Metadata;
  getAuthContext(): { readonly sslPeerCertificate?: { readonly subject: { readonly CN?: string | string[] } } };
  emit(event: 'error', why: CallStatus): boolean;
  once(event: 'close' | 'cancelled' | 'finish', listener: () => void): unknown;
}

export const ACCESS_REVOKED_MESSAGE =
  'This user may not use the cluster any more: the user was removed, or its token was rotated. Requests in flight may have been applied.';

const BEARER = /^bearer +/i;

/** Grants every caller full access without authentication. */
export const UNRESTRICTED_ACCESS: Access = {
  identify: () => ({ name: '', grants: ALL_RIGHTS }),
  refusal: () => undefined,
};

/** Returns the caller's name if it is authenticated. */
export function userOf(who: Identity | CallStatus | undefined): string | undefined {
  return who === undefined || 'details' in who || who.isUnverified === true || who.name === '' ? undefined : who.name;
}

export class AuthGuard {
  /** Maps each open stream to the callback that closes it if its user has lost access. */
  readonly #rechecksByStream = new Map<object, () => void>();
  /** The callers that were identified on their headers, so that their handlers need not repeat the work. */
  readonly #identities = new WeakMap<Metadata, Identity>();

  constructor(private readonly access: Access) {}

  identify(call: Pick<Call, 'metadata' | 'getAuthContext'>): Identity | CallStatus {
    const known = this.#identities.get(call.metadata);
    // A user can lose access, or the list of users can load, while the request arrives.
    if (known?.grants !== undefined) return known;
    const header = call.metadata.get('authorization')[0]?.toString();
    const { CN } = call.getAuthContext().sslPeerCertificate?.subject ?? {};
    const who = this.access.identify({
      // Treat a malformed authorization header as an invalid token. Falling back to the TLS certificate could give the
      // caller a gateway's permissions.
      token: header === undefined || BEARER.test(header) ? header?.replace(BEARER, '') : '',
      certificate: typeof CN === 'string' ? CN : undefined,
    });
    if ('code' in who) return refusal(who.code, who.message);
    this.#identities.set(call.metadata, who);
    return who;
  }

  /** Returns the refusal for a caller who lacks a permission that this use of the key needs. */
  checkKey(who: Identity, use: KeyUse, key: string): CallStatus | undefined {
    for (const right of REQUIRED_RIGHTS[use]) {
      const why = this.access.refusal(who, right, key);
      if (why !== undefined) return failure(why);
    }
    return undefined;
  }

  /** Restricts the handlers to administrators, and parses only their requests. Calls `audit` for each such request. */
  forAdmins(
    handlers: Readonly<Record<string, UntypedHandleCall>>,
    audit: (method: string, who: Identity, request: unknown) => void = () => undefined,
  ): Record<string, UntypedHandleCall> {
    return Object.fromEntries(
      Object.entries(handlers).map(([method, handle]) => {
        const guarded = (call: Call & { request: unknown }, answer?: sendUnaryData<object>): void => {
          const who = this.identify(call);
          const why = 'details' in who ? who : (this.checkPermission(who, 'admin') ?? parseRequest(call));
          if (why === undefined) {
            audit(method, who as Identity, call.request);
            if (answer === undefined) this.watch(call, () => this.#recheck(call, who as Identity));
            (handle as (call: Call, answer?: sendUnaryData<object>) => void)(call, answer);
          } else if (answer === undefined) call.emit('error', why);
          else answer(why);
        };
        return [method, guarded as UntypedHandleCall];
      }),
    );
  }

  /**
   * Registers a callback that rechecks a stream's permissions whenever the user list changes, until the stream closes.
   */
  watch(call: Pick<Call, 'once'>, recheck: () => void): void {
    this.#rechecksByStream.set(call, recheck);
    for (const event of ['close', 'cancelled', 'finish'] as const)
      call.once(event, () => this.#rechecksByStream.delete(call));
  }

  /** Rechecks the permissions of all open streams. */
  usersChanged(): void {
    for (const recheck of [...this.#rechecksByStream.values()]) recheck();
  }

  #recheck(call: Call, who: Identity): void {
    const why = this.checkPermission(who, 'admin');
    if (why !== undefined) call.emit('error', why);
  }

  checkPermission(who: Identity, right: Right): CallStatus | undefined {
    const why = this.access.refusal(who, right, '');
    return why && refusal(why.code, why.message);
  }
}
