/** Stops a node: refuses new requests, finishes those in flight, and closes the links. */
import type { CoordinatorContext } from './requests/coordinator-context.js';
import type { Admission } from './requests/load-shedding.js';

export class Shutdown {
  /** Once set, the store may close, so even a timer's internal request is refused. */
  isDrained = false;
  #stopped: Promise<void> | undefined;

  /** @param stopBackground - stops the components that start work of their own */
  constructor(
    private readonly context: CoordinatorContext,
    private readonly admission: Admission,
    private readonly stopBackground: () => void,
  ) {}

  get hasBegun(): boolean {
    return this.#stopped !== undefined;
  }

  run(): Promise<void> {
    this.#stopped ??= this.#run();
    return this.#stopped;
  }

  async #run(): Promise<void> {
    const { context, admission } = this;
    this.stopBackground();
    // A reply can start an internal request, so check again after each wait.
    while (admission.requests > 0) await admission.nextIdle();
    this.isDrained = true;
    await new Promise<void>((resolve) => context.replica.whenIdle(resolve));
    await context.links.stop();
  }
}
