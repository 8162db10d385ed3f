/** Implements user management in the Admin service (proto/admin.proto). */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import type { Grants } from '../../../core/access/permissions.js';
import type { UserChange, UserService } from '../../../ports/access.js';
import { failure, refusal } from '../grpc-errors.js';

interface ChangeRequest extends Grants {
  readonly name: string;
  /** Unknown enum values arrive as numbers. */
  readonly action: 'ADD' | 'REMOVE' | 'ROTATE' | 'OPEN' | 'ACTION_UNSPECIFIED' | number;
}

export function userHandlers(service: UserService | undefined): Record<string, UntypedHandleCall> {
  const none = refusal('UNAVAILABLE', 'User management is not available on this node.');
  const list = (_call: ServerUnaryCall<object, object>, answer: sendUnaryData<object>): void => {
    if (service === undefined) return answer(none);
    service.confirm(() => {
      const users = [...service.users.values()].map(({ name, read, write, admin }) => ({ name, read, write, admin }));
      answer(null, { users, isOpen: service.isOpen, confirmedAtMs: Math.floor(service.confirmedAtMs) });
    });
  };
  const change = ({ request }: ServerUnaryCall<ChangeRequest, object>, answer: sendUnaryData<object>): void => {
    if (service === undefined) return answer(none);
    const asked = parseUserChange(request);
    if (asked === undefined)
      return answer(refusal('INVALID_ARGUMENT', 'action must be ADD, REMOVE, ROTATE or OPEN. Nothing was changed.'));
    service.changeUser(asked, (error, token = '') => {
      if (error === null) answer(null, { token });
      else answer(failure(error));
    });
  };
  return { Users: list as UntypedHandleCall, ChangeUser: change as UntypedHandleCall };
}

function parseUserChange({ name, action, read, write, admin }: ChangeRequest): UserChange | undefined {
  switch (action) {
    case 'ADD':
      return { action: 'add', name, grants: { read, write, admin } };
    case 'REMOVE':
      return { action: 'remove', name };
    case 'ROTATE':
      return { action: 'rotate', name };
    case 'OPEN':
      return { action: 'open' };
    default:
      return undefined;
  }
}
