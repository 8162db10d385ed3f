/** Lists the patterns that `fulcrum tour PATTERN` shows. */
import { cap } from './cap.js';
import { circuitBreaker } from './circuit-breaker.js';
import { edgeCaching } from './edge-caching.js';
import { idempotentPost } from './idempotent-post.js';
import { loadBalancing } from './load-balancing.js';
import { pacelc } from './pacelc.js';
import { pagination } from './pagination.js';
import type { Pattern } from './pattern.js';
import { tokenBucket } from './token-bucket.js';

export const PATTERNS: readonly Pattern[] = [
  tokenBucket,
  pagination,
  loadBalancing,
  circuitBreaker,
  cap,
  pacelc,
  idempotentPost,
  edgeCaching,
];
