import { AsyncResource } from 'node:async_hooks';
import type { AsyncContext, AsyncContexts } from '../../ports/async-contexts.js';

class CapturedContext extends AsyncResource implements AsyncContext {
  constructor() {
    super('fulcrum');
  }

  run<T>(task: () => T): T {
    return this.runInAsyncScope(task);
  }
}

/** Node cannot create an empty context, so shared work runs in the one that loaded this module. */
export const systemContexts: AsyncContexts = { shared: new CapturedContext(), current: () => new CapturedContext() };
