/** Authentication, authorization and user management, as used by a node's servers. */
import type { ErrorDetails } from '../core/errors.js';
import type { Grants, Right, Users } from '../core/access/permissions.js';

/** The credentials that a caller presents. */
export interface PresentedCredentials {
  /** A user token in the form `name:secret`. */
  readonly token: string | undefined;
  /** The name in the caller's TLS certificate. */
  readonly certificate: string | undefined;
}

/** An authenticated caller. Check `grants` on every request, because permissions can change while a stream is open. */
export interface Identity {
  /** The user name; empty if the caller presented none. */
  readonly name: string;
  /** True while authentication is disabled, so that `name` is only the caller's claim. */
  readonly isUnverified?: boolean;
  /** The caller's current permissions; undefined if its access was revoked. */
  readonly grants: Grants | undefined;
}

export interface Access {
  /** Authenticates a caller. Returns an error if the credentials match no user. */
  identify(shown: PresentedCredentials): Identity | ErrorDetails;
  /** Returns an error if the caller lacks the permission on the prefix. */
  refusal(who: Identity, right: Right, prefix: string): ErrorDetails | undefined;
}

/** The version of a node's user list. Nodes exchange it in heartbeats to detect changes. */
export interface UserListVersion {
  /** False until the user list is loaded at startup. The node serves no client before then. */
  readonly isKnown: boolean;
  /** Increases with every change to the users. */
  readonly epoch: number;
  /** Reports the epoch of a peer's user list. */
  heard(epoch: number): void;
}

export type UserChange =
  | { readonly action: 'add'; readonly name: string; readonly grants: Grants }
  /** `rotate` replaces the user's token. */
  | { readonly action: 'remove' | 'rotate'; readonly name: string }
  /** Disables authentication. Refused while any user exists. */
  | { readonly action: 'open' };

export interface UserService {
  readonly users: Users;
  /** True if authentication is disabled. */
  readonly isOpen: boolean;
  /** When a majority last confirmed the user list, in Unix milliseconds. */
  readonly confirmedAtMs: number;
  /** Reloads the user list from a majority. Calls `done` even if that fails. */
  confirm(done: () => void): void;
  /** Applies a change. After `add` or `rotate`, `done` receives the new token, which cannot be retrieved again. */
  changeUser(change: UserChange, done: (error: ErrorDetails | null, token?: string) => void): void;
}
