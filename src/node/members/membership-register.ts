/** Changes the membership configuration by compare-and-set on a reserved key (docs/protocol.md rule 18). */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { ErrorDetails } from '../../core/errors.js';
import type { OnFatal } from '../../core/invariants.js';
import { assertConfigChange } from '../../core/members/config-invariants.js';
import { MEMBERSHIP_KEY } from '../../core/placement/ring.js';
import type { MembershipConfig } from '../../core/members/membership-config.js';
import type { Expectation } from '../../core/register/operation.js';
import type { GetRequest } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import { executeInternalWrite } from '../requests/internal-write.js';
import type { MembershipContext } from './context.js';

type ConfigChangeCallback = (config: MembershipConfig | undefined, error?: ErrorDetails) => void;

/**
 * The request that reads the membership configuration. It has the same fields, in the same order, as a decoded client
 * request, because a second object shape would deoptimize the request path in V8.
 */
const READ_CONFIG_REQUEST: GetRequest = {
  kind: 'get',
  key: MEMBERSHIP_KEY,
  level: 'QUORUM',
  allowStale: false,
  known: undefined,
  after: undefined,
  timeoutMs: TOTAL_TIMEOUT_MS,
};

export class MembershipRegister {
  readonly #context: MembershipContext;
  readonly #execute: Kv['execute'];
  readonly #adopt: (config: MembershipConfig) => void;
  readonly #onFatal: OnFatal;

  /** `execute` runs an internal request. `adopt` switches this node to a newer configuration. */
  constructor(
    context: MembershipContext,
    execute: Kv['execute'],
    adopt: (config: MembershipConfig) => void,
    onFatal: OnFatal,
  ) {
    this.#context = context;
    this.#execute = execute;
    this.#adopt = adopt;
    this.#onFatal = onFatal;
  }

  /**
   * Reads the latest configuration, applies `step` and writes the result.
   * @param known - The configuration that this node is using.
   * @param step - Returns the next configuration, or undefined to decline the change.
   * @param done - Receives the resulting configuration, or undefined (and any write error) if none was confirmed.
   */
  change(
    known: MembershipConfig,
    step: (config: MembershipConfig) => MembershipConfig | undefined,
    done: ConfigChangeCallback,
  ): void {
    this.#execute(READ_CONFIG_REQUEST, (reply) => {
      if (reply.kind !== 'value' || reply.receipt.degraded) return done(undefined);
      const written =
        reply.value === null ? known : (JSON.parse(new TextDecoder().decode(reply.value)) as MembershipConfig);
      const config = written.epoch > known.epoch ? written : known;
      const next = step(config);
      // The stored configuration is newer than this node's, and its writer may have crashed before announcing it. Adopt
      // it, or this node would keep requesting a change that no longer applies.
      if (next === undefined && config !== known) this.#adopt(config);
      if (next === undefined || next === config) return done(next);
      assertConfigChange(this.#onFatal, 'compare-and-set', config, next);
      this.#write(next, reply.value === null ? 'absent' : reply.version, done);
    });
  }

  #write(config: MembershipConfig, expect: Expectation, done: ConfigChangeCallback): void {
    const value = new TextEncoder().encode(JSON.stringify(config));
    const mutation = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect } as const;
    const { key, timeoutMs } = READ_CONFIG_REQUEST;
    executeInternalWrite(this.#context, this.#execute, { key, mutation, timeoutMs }, (reply) =>
      done(reply.kind === 'mutated' ? config : undefined, reply.kind === 'error' ? reply.error : undefined),
    );
  }
}
