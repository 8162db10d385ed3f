/** Prevents a slow or closed reader of standard output or standard error from blocking or crashing a server. */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { LineWriter } from './line-writer.js';

/** How long an exiting process waits for a stalled reader to take the last lines. */
const EXIT_WAIT_MS = 2_000;
const EXIT_POLL_MS = 10;

const standardOutput = new LineWriter(1);
export const standardError = new LineWriter(2);

/** The libuv handle behind a pipe, socket or terminal. A stream to a file has none. */
interface WithHandle {
  readonly _handle?: { setBlocking?(isBlocking: boolean): unknown } | null;
}

/**
 * Sends everything that the process prints through {@link LineWriter}s, including Node's warnings and the messages of
 * libraries. Node's own streams block on a terminal, buffer without limit for a pipe and raise an error for a closed
 * pipe or a full disk.
 */
export function makeOutputLossy(): void {
  redirect(process.stdout, standardOutput);
  redirect(process.stderr, standardError);
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  process.on('exit', () => {
    flushBeforeExit();
    // Node.js aborts if it cannot restore the settings of a terminal that has hung up, but skips closed descriptors.
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
}

function redirect(stream: NodeJS.WriteStream, writer: LineWriter): void {
  // Processes that share a pipe also share its mode, and a Node.js process restores blocking mode when it exits.
  writer.beforeWriting = () => void (stream as WithHandle)._handle?.setBlocking?.(false);
  stream.write = (text: string | Uint8Array, ...rest: unknown[]): boolean => {
    writer.write(text);
    const done = rest.at(-1);
    if (typeof done === 'function') process.nextTick(done);
    return true;
  };
}

function flushBeforeExit(): void {
  const deadlineMs = performance.now() + EXIT_WAIT_MS;
  const neverChanged = new Int32Array(new SharedArrayBuffer(4));
  while ([standardError.flush(), standardOutput.flush()].includes(false) && performance.now() < deadlineMs)
    Atomics.wait(neverChanged, 0, 0, EXIT_POLL_MS);
}
