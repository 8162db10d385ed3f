/** Implements Admin.Marks. Every user may ask whether transactions are enabled, which `export` needs to know. */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import { markRequestProblem, type MarkRequest } from '../../../core/transaction/mark-change.js';
import type { AdminService } from '../../../ports/admin.js';
import type { AuthGuard } from '../auth-guard.js';
import { refusal } from '../grpc-errors.js';
import { parseRequest } from '../request-parsing.js';

export function marksHandler(admin: AdminService, guard: AuthGuard): UntypedHandleCall {
  return (call: ServerUnaryCall<MarkRequest, object>, answer: sendUnaryData<object>): void => {
    const who = guard.identify(call);
    if ('details' in who) return answer(who);
    const malformed = parseRequest(call);
    const isQuestion = malformed === undefined && call.request.action === 'take' && call.request.slots.length === 0;
    const refused =
      (isQuestion && who.grants !== undefined ? undefined : guard.checkPermission(who, 'admin')) ?? malformed;
    if (refused !== undefined) return answer(refused);
    const problem = markRequestProblem(call.request);
    if (problem !== undefined) return answer(refusal('INVALID_ARGUMENT', `${problem}. Nothing was changed.`));
    admin.marks(call.request, (report) => {
      if (report instanceof Error) answer(refusal('UNAVAILABLE', report.message));
      else answer(null, report);
    });
  };
}
