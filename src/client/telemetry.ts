/** The types of the `onCall` hook, which is designed for OpenTelemetry tracing and metrics. */
import type { FulcrumError } from '../core/errors.js';

/** Attributes in the format of OpenTelemetry spans and metrics. */
export type Attributes = Readonly<Record<string, string | number | boolean>>;

export interface CallStart {
  /** The span name, such as `fulcrum get` or `fulcrum compare-and-set`. */
  readonly name: string;
  /**
   * The key, the lowest key of a transaction, or an empty string for a key listing. It is not an attribute, because of
   * its high cardinality.
   */
  readonly key: string;
  /** `db.system.name`, `db.namespace` (the cluster's name), `db.operation.name` and, if any, `fulcrum.level`. */
  readonly attributes: Attributes;
}

export interface CallEnd {
  /** Time from the call to its outcome, in milliseconds: waiting, retries and pauses included. */
  readonly durationMs: number;
  /** The call's error, or undefined if it succeeded. */
  readonly error: FulcrumError | undefined;
  /**
   * `fulcrum.attempts`, `fulcrum.hedges` and, on failure, `error.type`. If the call was sent, `fulcrum.node`,
   * `server.address` and `server.port` identify the last node tried.
   */
  readonly attributes: Attributes;
}

/**
 * Called at the start of each call, in the caller's async context, so that a span finds its parent. The returned
 * function is called once with the outcome, in the same context. An exception from either function does not affect
 * the call: it is rethrown asynchronously as an uncaught exception.
 *
 * @example
 * const tracer = trace.getTracer('shop');
 * const client = await connect({
 *   onCall: ({ name, attributes }) => {
 *     const span = tracer.startSpan(name, { kind: SpanKind.CLIENT, attributes });
 *     return ({ attributes, error }) => {
 *       if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
 *       span.setAttributes(attributes).end();
 *     };
 *   },
 * });
 */
export type CallHook = (start: CallStart) => CallObserver | undefined;
export type CallObserver = (end: CallEnd) => void;
