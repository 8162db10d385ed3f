/** Implements Admin.Scrub. */
import type { ServerWritableStream } from '@grpc/grpc-js';
import type { ScrubStep } from '../../../core/live/damage-stats.js';
import type { AdminService } from '../../../ports/admin.js';

const REPORT_PERIOD_MS = 500;

/** Sends the newest step periodically even if it is unchanged, so that a slow repair does not time the caller out. */
export function scrubHandler(admin: AdminService) {
  return (call: ServerWritableStream<object, object>): void => {
    let newest: Partial<ScrubStep> = { phase: 'reading' };
    const isOpen = (): boolean => !call.cancelled && call.writable;
    const timer = setInterval(() => {
      if (isOpen() && call.writableLength === 0) call.write(newest);
    }, REPORT_PERIOD_MS).unref();
    const unsubscribe = admin.scrub((step) => {
      newest = step;
      if (step.phase === 'reading') return;
      clearInterval(timer);
      if (!isOpen()) return;
      call.write(step);
      call.end();
    });
    for (const event of ['close', 'cancelled', 'finish'] as const)
      call.once(event, () => {
        clearInterval(timer);
        unsubscribe();
      });
  };
}
