/** Follows the logs of nodes over the Watch call of proto/kv.proto. */
import type { ServiceError } from '@grpc/grpc-js';
import { nodeOfLog, type LogPlace } from '../../../core/watch/coverage.js';
import type { ChangedRange, ChangeListener, ChangePage, ChangeTransport } from '../../../ports/changes.js';
import type { Credentials } from '../../../ports/tls.js';
import { fromGrpc } from '../grpc-errors.js';
import { KV_SERVICE } from '../grpc-services.js';
import { NO_LONGER_USER } from '../guard.js';
import { diallingWith } from '../tls.js';
import { ConnectionPool } from './connection-pool.js';

export class GrpcChangeTransport implements ChangeTransport {
  readonly #pool: ConnectionPool;

  constructor(credentials?: Credentials) {
    this.#pool = new ConnectionPool(diallingWith(credentials));
  }

  follow(
    address: string,
    range: ChangedRange,
    since: LogPlace | undefined,
    listener: ChangeListener,
    node?: string,
  ): () => void {
    const { path, requestSerialize, responseDeserialize } = KV_SERVICE['Watch']!;
    const connection = this.#pool.acquire(address, node);
    const asked = { from: range.from, to: range.to, log: since?.log ?? '', position: since?.position ?? 0 };
    const deserialize = responseDeserialize as (bytes: Buffer) => ChangePage;
    const call = connection.client.makeServerStreamRequest<object, ChangePage>(
      path,
      requestSerialize,
      deserialize,
      asked,
    );
    let isOpen = false;
    let isOver = false;
    const end = (reason?: Error): void => {
      if (isOver) return;
      isOver = true;
      call.cancel();
      this.#pool.release(connection);
      if (reason !== undefined) listener.ended(reason);
    };
    call.on('data', (page: ChangePage) => {
      if (isOver) return;
      if (!isOpen && node !== undefined) this.#pool.identify(connection, nodeOfLog(page));
      isOpen = true;
      listener.page(page);
    });
    call.on('error', (error: ServiceError) => {
      if (isOver) return;
      if (!isOpen) this.#pool.retire(connection);
      // Older nodes refuse a new stream with this text while they load the users. An invalid token gets another text.
      const isStarting = !isOpen && error.details.includes(NO_LONGER_USER);
      end(isStarting ? new Error('the node is starting') : fromGrpc(error, address, true));
    });
    call.on('end', () => end(new Error('the node closed the stream')));
    return () => end();
  }
}
