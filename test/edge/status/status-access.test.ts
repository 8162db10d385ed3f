import test from 'ava';
import { checkMetricsAccess } from '../../../src/edge/status/status-server.js';
import type { ErrorDetails } from '../../../src/core/errors.js';

const TLS = { ca: Buffer.alloc(0), cert: Buffer.alloc(0), key: Buffer.alloc(0) };
const UNKNOWN: ErrorDetails = { code: 'UNAUTHENTICATED', message: 'who?', definite: true, retryable: false };

test('with TLS configured, remote access to metrics requires HTTPS and authentication', (t) => {
  const refusal = ({ authorization }: { authorization?: string | undefined }): ErrorDetails | undefined =>
    authorization === undefined ? UNKNOWN : undefined;
  const [here, far] = [true, false].map((isLocal) => ({ isLocal, isEncrypted: false }));
  const known = { authorization: 'Bearer ada:secret' };
  t.is(checkMetricsAccess({ refusal }, far!, {}), undefined, 'without TLS there is no access control');
  t.is(checkMetricsAccess({ tls: TLS, refusal }, here!, {}), undefined);
  t.is(checkMetricsAccess({ tls: TLS, refusal }, far!, known)?.code, 'PERMISSION_DENIED');
  t.is(checkMetricsAccess({ tls: TLS, refusal }, { ...far!, isEncrypted: true }, {}), UNKNOWN);
  t.is(checkMetricsAccess({ tls: TLS, refusal }, { ...far!, isEncrypted: true }, known), undefined);
});
