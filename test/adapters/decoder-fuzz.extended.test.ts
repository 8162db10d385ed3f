/** Feeds mutations of valid input to the decoders that users can reach. wire/hostile-frames.test.ts covers frames. */
import test from 'ava';
import { messageProblem } from '../../src/adapters/grpc/message-check.js';
import { jsonFromStored, storedFromJson } from '../../src/adapters/grpc/unary/unary-json.js';
import { CodecError } from '../../src/adapters/wire/codec-error.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { FulcrumError } from '../../src/core/errors.js';
import { toJson } from '../../src/core/values/json-value.js';
import { decodeCursor, encodeCursor } from '../../src/core/scan/cursor.js';
import { parseHttpDate } from '../../src/edge/gateway/http-date.js';
import { CommandReader, ProtocolError } from '../../src/edge/redis/resp/command-reader.js';
import { fc } from '../property-testing.js';

const codec = new MsgpackValueCodec();
const VALUES = [
  [{ a: 1, 404: 'é' }, { a: -70_000, 404: 0.5 }, null, undefined, 2n ** 70n],
  new Map<unknown, unknown>([[new Date(1e12), new Set([/a+/gu, Int16Array.of(1, 2), Buffer.from('b')])]]),
  Object.assign(new TypeError('outer', { cause: new Error('inner') }), { code: { n: 1 } }),
];

interface Target {
  readonly samples: readonly (string | Uint8Array)[];
  /** Returns whether the input was accepted, or throws `refusal`. */
  readonly accepts: (input: Buffer) => boolean;
  readonly refusal?: new (...args: never[]) => Error;
}

const TARGETS: Record<string, Target> = {
  'stored values': {
    samples: VALUES.map((value) => codec.encode(value).bytes),
    accepts: (input) => JSON.parse(Buffer.from(jsonFromStored(input)).toString()) !== undefined,
    refusal: FulcrumError,
  },
  'tagged JSON documents': {
    samples: VALUES.map((value) => JSON.stringify(toJson(value))),
    // A document that was stored must be readable: a failed read throws a FulcrumError, which fails the test.
    accepts: (input) => jsonFromStored(storedFromJson(input).bytes).length > 0,
    refusal: CodecError,
  },
  'Redis commands': {
    samples: ['*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\n', 'SET "a\\x41" \'b\'\r\n'],
    accepts: (input) => {
      const reader = new CommandReader({ words: 100, wordBytes: 1_000, commandBytes: 3_000 });
      reader.feed(input);
      let commands = 0;
      while (reader.next() !== undefined) commands += 1;
      return commands > 0;
    },
    refusal: ProtocolError,
  },
  'protobuf messages': {
    samples: [Buffer.from('0a036b65791202000118ac022501020304', 'hex')],
    accepts: (input) => messageProblem(input, new Map([[1, 'string']])) === undefined,
  },
  'scan cursors': {
    samples: [encodeCursor({ level: 'ONE', fingerprint: 7, reverse: false, position: 'user/é' })],
    accepts: (input) => decodeCursor(input) !== undefined,
  },
  'HTTP dates': {
    samples: ['Sun, 06 Nov 1994 08:49:37 GMT', 'Sunday, 06-Nov-94 08:49:37 GMT', 'Sun Nov  6 08:49:37 1994'],
    accepts: (input) => parseHttpDate(input.toString('latin1'), 1e12) !== undefined,
  },
};

function mutations(samples: Target['samples']): fc.Arbitrary<Buffer> {
  const inputs = samples.map((sample) => [...Buffer.from(sample)]);
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(...inputs.flat()));
  const edit = fc.tuple(fc.nat(), fc.nat(2), fc.array(byte, { maxLength: 2 }));
  return fc.tuple(fc.constantFrom(...inputs), fc.array(edit, { minLength: 1, maxLength: 3 })).map(([input, edits]) => {
    const bytes = [...input];
    for (const [at, removed, added] of edits) bytes.splice(at % (bytes.length + 1), removed, ...added);
    return Buffer.from(bytes);
  });
}

for (const [name, { samples, accepts, refusal }] of Object.entries(TARGETS)) {
  test(`mutated ${name} are decoded or refused with a short message`, async (t) => {
    const outcomes = new Set<boolean>();
    const property = fc.property(mutations(samples), (input) => {
      try {
        outcomes.add(accepts(input));
      } catch (error) {
        if (refusal === undefined || !(error instanceof refusal) || error.message.length > 400) throw error;
        outcomes.add(false);
      }
    });
    await fc.assert(property, { numRuns: 5_000 });
    t.is(outcomes.size, 2, 'some inputs are accepted and some are refused');
  });
}
