/** Streams key changes from nodes through the Watch call of proto/kv.proto. */
import { nodeOfLog, type ChangeLogPosition } from '../../../core/watch/gap-detection.js';
import { WIRE_VERSION_MAX } from '../../../core/wire-version.js';
import type { ChangedRange, ChangeListener, ChangePage, ChangeTransport } from '../../../ports/changes.js';
import type { Credentials } from '../../../ports/tls.js';
import { CodecError } from '../../wire/codec-error.js';
import { fromGrpc } from '../grpc-errors.js';
import { KV_SERVICE } from '../grpc-services.js';
import { createDialer } from '../tls.js';
import { ConnectionPool } from './connection-pool.js';

export class GrpcChangeTransport implements ChangeTransport {
  readonly #pool: ConnectionPool;

  constructor(credentials?: Credentials) {
    this.#pool = new ConnectionPool(createDialer(credentials));
  }

  follow(
    address: string,
    range: ChangedRange,
    since: ChangeLogPosition | undefined,
    listener: ChangeListener,
    node?: string,
  ): () => void {
    const { path, requestSerialize } = KV_SERVICE['Watch']!;
    const connection = this.#pool.acquire(address, node);
    const asked = { from: range.from, to: range.to, log: since?.log ?? '', position: since?.position ?? 0 };
    let isOpen = false;
    let isOver = false;
    const end = (reason?: Error, isDrained = false): void => {
      if (isOver) return;
      isOver = true;
      stopListening();
      call.cancel();
      this.#pool.release(connection);
      if (reason !== undefined) listener.ended(reason, isDrained);
    };
    const call = connection.session.open(path, WIRE_VERSION_MAX, {
      received: (message) => {
        if (isOver) return;
        const page = decodePage(message);
        if (!isOpen && node !== undefined) this.#pool.identify(connection, nodeOfLog(page));
        isOpen = true;
        listener.page(page);
      },
      ended: (error) => {
        if (isOver) return;
        if (!isOpen) this.#pool.retire(connection);
        end(fromGrpc(error, address, true));
      },
    });
    const stopListening = connection.session.onDrain(() =>
      end(new Error(`${address} is draining the connection`), true),
    );
    call.writeLast(requestSerialize(asked));
    return () => end();
  }
}

function decodePage(message: Buffer): ChangePage {
  try {
    return KV_SERVICE['Watch']!.responseDeserialize(message) as ChangePage;
  } catch (cause) {
    throw new CodecError('the node sent a malformed page of changes', { cause });
  }
}
