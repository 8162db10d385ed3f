/** Handlers for PUT, DELETE and POST, with support for conditional writes and idempotency keys. */
import { createHash, randomUUID } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { MutateOptions, PutOptions } from '../../client/calls/options.js';
import type { MutateResult } from '../../client/results.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import { writeIf, type WriteDeps } from './conditional-write.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { forwardedPrefix } from './forwarded-prefix.js';
import { JSON_TYPE } from '../http-server.js';
import { rejectUnknownParams, levelOf, parseIntegerParam } from './kv-query.js';
import { failedHeader, preconditionFailed, preconditionsOf } from './preconditions.js';
import { problem, replayHeaders } from './problem-details.js';
import { receiptHeaders, decodeBody } from './body-codec.js';
import { writeAsUser } from './user-idempotency.js';
import { entityTag } from './validators.js';

export async function putKey(deps: WriteDeps, key: string, exchange: GatewayRequest): Promise<GatewayResponse> {
  const { client, clock } = deps;
  if (exchange.headers['content-range'] !== undefined) {
    throw invalidArgument('A PUT with Content-Range is not supported. Nothing was changed. Send the whole value.');
  }
  const conditions = preconditionsOf(exchange, clock.physicalMicros() / 1_000);
  const options = putOptionsOf(exchange);
  const body = await exchange.body(deps.user);
  const value = decodeBody(body, exchange.headers);
  const result = await writeAsUser(deps, key, options.opId, (firstId) =>
    conditions === undefined
      ? client.put(key, value, { ...options, opId: firstId })
      : writeIf(deps, conditions, {
          key,
          options: { ...options, opId: firstId },
          content: ['PUT', String(options.ttlMs), body],
          send: (expect, opId) => client.compareAndSet(key, value, { ...options, expect, opId }),
        }),
  );
  return 'status' in result ? result : buildWriteResponse(result.existed === false ? 201 : 200, result);
}

export async function deleteKey(deps: WriteDeps, key: string, exchange: GatewayRequest): Promise<GatewayResponse> {
  const { client, clock } = deps;
  const conditions = preconditionsOf(exchange, clock.physicalMicros() / 1_000);
  rejectUnknownParams(exchange.query, ['level']);
  const options = mutateOptionsOf(exchange.query, exchange.headers);
  const result = await writeAsUser(deps, key, options.opId, (firstId) =>
    conditions === undefined
      ? client.delete(key, { ...options, opId: firstId })
      : writeIf(deps, conditions, {
          key,
          options: { ...options, opId: firstId },
          content: ['DELETE'],
          send: (expect, opId) => client.delete(key, { ...options, expect, opId }),
        }),
  );
  return 'status' in result ? result : buildWriteResponse(200, result);
}

/**
 * Stores the body under `prefix` plus a generated name. An Idempotency-Key determines that name and becomes the write's
 * `opId`, so a retry through any gateway within 24 hours returns the original result. Reusing the key with a different
 * body returns 422 (draft-ietf-httpapi-idempotency-key-header).
 */
export async function createUnderPrefix(
  deps: WriteDeps,
  prefix: string,
  exchange: GatewayRequest,
): Promise<GatewayResponse> {
  const { client, clock } = deps;
  const options = putOptionsOf(exchange);
  const nowMs = clock.physicalMicros() / 1_000;
  const conditions = preconditionsOf(exchange, nowMs);
  // Preconditions refer to the listing at this path, which always exists and has no validators.
  const failed = conditions && failedHeader(conditions, { exists: true }, nowMs);
  if (failed !== undefined) return preconditionFailed(conditions, failed);
  const value = decodeBody(await exchange.body(deps.user), exchange.headers);
  const keyOf = (opId: string | undefined): string =>
    prefix + (opId === undefined ? randomUUID() : deriveKeyName(prefix, opId));
  return writeAsUser(deps, keyOf(options.opId), options.opId, async (opId) => {
    const key = keyOf(opId);
    const location = locationOf(key, exchange);
    try {
      const answer = buildWriteResponse(201, await client.create(key, value, { ...options, opId }));
      return { ...answer, headers: { ...answer.headers, location } };
    } catch (error) {
      if (!(error instanceof FulcrumError) || error.code !== 'CONDITION_FAILED') throw error;
      const detail = `${JSON.stringify(key)} already exists: a request with the same Idempotency-Key created it more than 24 hours ago. Nothing was changed. Use a new Idempotency-Key.`;
      const { code, definite, receipt } = error;
      return problem(409, detail, { code, definite, receipt }, { location });
    }
  });
}

function locationOf(key: string, { headers }: GatewayRequest): string {
  const segments = key.split('/').map(encodeURIComponent);
  // A client resolves the dot segments of a URL, and would then request another key.
  const separator = segments.includes('.') || segments.includes('..') ? '%2F' : '/';
  return `${forwardedPrefix(headers)}/kv/${segments.join(separator)}`;
}

function buildWriteResponse(status: 200 | 201, { key, version, existed, receipt }: MutateResult): GatewayResponse {
  const headers: Record<string, string> = {
    'content-type': JSON_TYPE,
    'cache-control': 'no-store',
    ...receiptHeaders(receipt),
    ...replayHeaders(receipt),
  };
  // Omit the ETag if a newer write has already replaced this one.
  const tag = receipt.superseded ? undefined : entityTag(version);
  if (tag !== undefined) headers['etag'] = tag;
  return { status, headers, body: `${JSON.stringify({ key, version, existed, receipt })}\n` };
}

function putOptionsOf({ query, headers }: GatewayRequest): PutOptions {
  rejectUnknownParams(query, ['level', 'ttlMs']);
  return { ...mutateOptionsOf(query, headers), ttlMs: parseIntegerParam(query, 'ttlMs') };
}

/**
 * Builds the SDK options for a write. They include no abort signal, because cancelling a write when the HTTP client
 * disconnects would leave its outcome unknown.
 */
function mutateOptionsOf(query: URLSearchParams, headers: IncomingHttpHeaders): MutateOptions {
  return { level: levelOf(query), opId: idempotencyKeyOf(headers) };
}

/** Parses Idempotency-Key as an RFC 8941 quoted string. Also accepts the common unquoted form. */
function idempotencyKeyOf(headers: IncomingHttpHeaders): string | undefined {
  const given = headers['idempotency-key'];
  if (given === undefined) return undefined;
  const text = String(given).trim();
  const quoted = /^"((?:[^"\\]|\\["\\])*)"$/.exec(text)?.[1];
  return quoted === undefined ? text : quoted.replace(/\\(.)/g, '$1');
}

function deriveKeyName(prefix: string, idempotencyKey: string): string {
  return createHash('sha256').update(`${prefix.length}:${prefix}${idempotencyKey}`).digest('hex').slice(0, 32);
}
