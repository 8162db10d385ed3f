/** Defaults and limits. Rule numbers refer to docs/protocol.md. */

/** The default replication factor: the smallest that keeps a majority after one failure. */
export const REPLICAS_DEFAULT = 3;
/**
 * The maximum cluster size. All nodes replicate the membership configuration, and a replica set must fit in a 32-bit
 * mask.
 */
export const NODES_MAX = 30;
/**
 * The maximum replication factor. More replicas slow writes for little gain, and would overflow the numeric key of the
 * receipt cache.
 */
export const REPLICAS_MAX = 9;
/** Points on the hash ring per node. */
export const VIRTUAL_NODES = 16;

export const KEY_BYTES_MAX = 1024;
export const VALUE_BYTES_MAX = 1024 * 1024;
/** Maximum nesting depth of a value: a quarter of the depth at which a codec overflows the stack. */
export const NESTING_MAX = 256;
/**
 * The maximum size of a stored bigint, enough for RSA keys. It is limited because converting to decimal takes quadratic
 * time.
 */
export const BIGINT_BITS_MAX = 16_384;
/** Values above this size are sent on a separate stream, so that they do not delay small ones. */
export const LARGE_VALUE_BYTES = 16 * 1024;
/**
 * Extends the attempt timeout by about 1 s per MiB of large values in flight. Three nodes on a busy laptop handle 5
 * MiB/s.
 */
export const LARGE_BYTES_PER_MS = 1024;
/** The payload size at which a sender starts a new frame. */
export const FRAME_BYTES_MAX = 1024 * 1024;
/**
 * Receivers reject frames (message batches) above this size. It allows for a full frame, one more value and per-message
 * metadata.
 */
export const FRAME_BYTES_LIMIT = 4 * 1024 * 1024;
/** Maximum operations per frame, which bounds the work done in one event loop iteration. */
export const FRAME_OPERATIONS_MAX = 4096;

export const ATTEMPT_TIMEOUT_MS = 1_000;
/** With more concurrent calls than this, the attempt timeout grows in proportion to their number. */
export const TIMEOUT_SCALING_FROM_CALLS = 100;
export const TOTAL_TIMEOUT_MS = 5_000;
export const CONNECT_TIMEOUT_MS = 2_000;
/** How long a connection waits for a DNS look-up. Its connect timeout starts afterwards. */
export const LOOKUP_TIMEOUT_MS = 30_000;
export const RECONNECT_BACKOFF_MIN_MS = 100;
export const RECONNECT_BACKOFF_MAX_MS = 2_000;
/** Maximum interval between a client's connection attempts, so that a recovered node is in use again within 2 s. */
export const PIPE_RECONNECT_MAX_MS = 1_500;

export const HEARTBEAT_MS = 100;
/** The heartbeat interval of a healthy, idle cluster. Heartbeats are most of an idle node's CPU use. */
export const HEARTBEAT_QUIET_MS = 300;
/** A peer that sends nothing for this long counts as unreachable until it responds again. */
export const SUSPECT_AFTER_MS = 1_000;
/** How often a client pings a silent node: four times before suspecting it. */
export const PIPE_HEARTBEAT_MS = SUSPECT_AFTER_MS / 4;
/** A client reconnects after receiving nothing from a node for this long. */
export const PIPE_LOST_AFTER_MS = 3 * SUSPECT_AFTER_MS;

/** Maximum clock skew (D in rule 1): how far a ballot may be ahead of a replica's clock. */
export const CLOCK_BOUND_MS = 500;
/** Maximum ballot lag (L in rule 24): how much older than a write its ballot may be, except under PC/EC. */
export const BALLOT_LAG_MAX_MS = 500;
export const CLOCK_WARN_MS = 100;
/**
 * Operations remembered per key for deduplication (K in rule 13). The minimum of 16 overflows when three coordinators
 * each batch eight writes to a hot key, and retries of evicted operations fail with OUTCOME_UNKNOWN.
 */
export const OP_WINDOW_SIZE = 32;
/**
 * Maximum writes to one key per consensus round. Kept well below the deduplication window's size, so that recent writes
 * stay in it long enough to be retried.
 */
export const COMBINED_OPERATIONS_MAX = OP_WINDOW_SIZE / 4;
/** A busy key's history extends its window to this many operations, and this far back in time (rule 14b). */
export const HISTORY_ENTRIES_MAX = 4_096;
export const HISTORY_LIFETIME_MS = 5_000;
/** The maximum number of times that a write refused as TOO_OLD is restarted with a new operation ID (rule 7c). */
export const WRITE_RESTARTS_MAX = 16;
/** How long a write can be retried. After this time, replicas may discard its deduplication entry (rule 14). */
export const OPERATION_LIFETIME_MS = 30_000;

/** How long an idempotency key stays bound to its operation (rule 20). */
export const IDEMPOTENCY_LIFETIME_MS = 24 * 3_600_000;

/** How often a node sweeps expired values. */
export const SWEEP_PERIOD_MS = 1_000;
/** Expired values per sweep batch. The sweeper pauses between batches so that requests can run. */
export const SWEEP_BATCH = 256;
export const SWEEP_BUSY_PAUSE_MS = 20;

/** Bounds of the exponential backoff, with full jitter, between consensus retries (rule 7e). */
export const SLOW_PATH_BACKOFF_MIN_MS = 2;
export const SLOW_PATH_BACKOFF_MAX_MS = 100;
/** A read queries the remaining replicas if the first ones have not replied within this time. */
export const READ_FAN_OUT_AFTER_MS = 50;
/** How long read repair waits for outstanding replies before it falls back to a prepare round. */
export const READ_REPAIR_WAIT_MS = 250;

/**
 * How often a node renews the stamp that detects a data folder restored from a copy (rule 2e). A renewal costs two disk
 * syncs, so it is only as frequent as checkpoints.
 */
export const FOLDER_STAMP_PERIOD_MS = 10_000;

/** How often Merkle trees are compared with each peer. Equal trees cost one small exchange. */
export const ANTI_ENTROPY_PERIOD_MS = 10_000;
/** Anti-entropy skips writes younger than this, because they are probably still in flight. */
export const ANTI_ENTROPY_AGE_MIN_MS = 2_000;
/**
 * Anti-entropy first lists this many Merkle leaves per request (a leaf holds 15 keys per million stored). Later
 * requests aim for ANTI_ENTROPY_KEYS keys, which fill half a frame at the maximum key length.
 */
export const ANTI_ENTROPY_LEAVES = 16;
export const ANTI_ENTROPY_KEYS = 512;
export const ANTI_ENTROPY_LEAVES_MAX = 128;
/** Keys repaired concurrently per comparison. At the maximum value size they fill half of a link's send queue. */
export const ANTI_ENTROPY_CONCURRENCY = 32;
/**
 * A node that serves clients throttles transfers while its event loop utilization is above this. Measure the effect on
 * clients with `npm run bench -- --moving`.
 */
export const TRANSFER_SATURATION = 0.75;
/**
 * The minimum fraction of time that a saturated node spends on a bulk copy. The copy is not urgent, because every key
 * still has all its voting replicas.
 */
export const COPY_SHARE_MIN = 0.1;
/**
 * The minimum fraction of time that a saturated node spends on a data transfer while some keys are missing a voting
 * replica.
 */
export const URGENT_TRANSFER_SHARE_MIN = 0.25;
/** From this request rate (replica traffic included), a node postpones bulk copies while a restarted node warms up. */
export const TRANSFER_BUSY_CALLS_PER_SECOND = 250;
/** Limits of one page of a range stream. A single larger record is sent alone. */
export const STREAM_PAGE_KEYS_MAX = 2_048;
export const STREAM_PAGE_BYTES_MAX = 2 * 1024 * 1024;

/** The default and maximum number of items in a scan page. */
export const PAGE_ITEMS = 50;
export const PAGE_ITEMS_MAX = 1_000;
/** Maximum bytes of keys and values in a scan page. A single item may exceed it. */
export const PAGE_BYTES_MAX = 1024 * 1024;
/** A scan page ends, possibly empty, once a node has examined this many records, including tombstones. */
export const PAGE_EXAMINED_MAX = 10_000;
/** Maximum scan offset. Each page requested by offset lists all earlier keys again. */
export const PAGE_OFFSET_MAX = 100_000;
/** Maximum records examined per list request, which take a few milliseconds. */
export const LIST_BATCH_MAX = 1_000;
/** Maximum bytes read, and key bytes retained, per list request. Large values or long keys shorten the page. */
export const LISTED_BYTES_MAX = 1024 * 1024;
export const LISTED_KEY_BYTES_MAX = 128 * 1024;
/** How long a scan waits for the remaining nodes once enough have replied: ten times the usual latency. */
export const LIST_GRACE_MS = 100;

/** The size of a node's change history for watches: 200,000 changes of keys with 50 characters. */
export const CHANGE_HISTORY_BYTES_MAX = 96 * 1024 * 1024;
/** Maximum changes per watch notification. */
export const CHANGE_BATCH_MAX = 1_000;
/** How long changes are buffered before watchers are notified. */
export const WATCH_BATCH_DELAY_MS = 5;
/** How often an idle watcher is sent the current change log position. */
export const WATCH_HEARTBEAT_MS = 5_000;
/** Maximum concurrent key watchers per node. */
export const KEY_WATCHERS_MAX = 50_000;

/** How often a client tries a node again after that node reported that it cannot reach a majority of replicas. */
export const ISOLATED_NODE_RETRY_MS = PIPE_HEARTBEAT_MS;

export const RETRY_ATTEMPTS = 3;
export const RETRY_BACKOFF_MIN_MS = 50;
export const RETRY_BACKOFF_MAX_MS = 1_000;

/**
 * The record cache uses this fraction of system memory, up to the limit below. Three nodes may share a machine, and a
 * quarter of the cache is on the V8 heap, which is limited to a few GiB.
 */
export const CACHE_SHARE = 1 / 16;
export const CACHE_BYTES_MAX = 4 * 1024 * 1024 * 1024;
/** With less memory than this, a node shrinks its other caches and buffers in proportion. */
export const UNSCALED_MEMORY_BYTES_MIN = 2 * 1024 * 1024 * 1024;
/** The least memory that a node is sized for. */
export const MEMORY_BYTES_MIN = 512 * 1024 * 1024;
/** Load shedding: above this many requests or bytes in flight, a node replies OVERLOADED. */
export const IN_FLIGHT_REQUESTS_MAX = 20_000;
export const IN_FLIGHT_BYTES_MAX = 256 * 1024 * 1024;
/** The pause that an OVERLOADED error asks for. */
export const OVERLOAD_RETRY_AFTER_MS = 100;
/** Maximum total bytes of replies buffered for slow clients. Read results beyond it are dropped. */
export const UNREAD_REPLY_BYTES_MAX = 256 * 1024 * 1024;
/** Maximum records per disk read, which bounds memory use when values are large. */
export const LOAD_BATCH_MAX = 256;
/** Backpressure: once this many bytes are queued for a peer, further requests to it fail as unreachable. */
export const LINK_QUEUE_BYTES_MAX = 64 * 1024 * 1024;

/** The size at which node.log is rotated to node.log.1, replacing the previous one. */
export const LOG_BYTES_MAX = 16 * 1024 * 1024;

export const GRPC_PORT_FIRST = 7401;
export const HTTP_PORT_FIRST = 7501;

/** The maximum number of clients with their own rate limiter, at about 100 bytes each. Further clients share one. */
export const RATE_LIMITED_CLIENTS_MAX = 10_000;
/** The name of a client that sets none. The rate limiter tells unnamed clients apart by network address. */
export const CLIENT_NAME_DEFAULT = 'client';

/** Circuit breaker. The window, buckets, minimum calls, failure ratio and first open period are Hystrix's defaults. */
export const BREAKER_WINDOW_MS = 10_000;
export const BREAKER_BUCKETS = 10;
export const BREAKER_CALLS_MIN = 20;
export const BREAKER_FAILING_SHARE = 0.5;
/** How long a breaker stays open. The period doubles after failed probes, up to the maximum. */
export const BREAKER_OPEN_MIN_MS = 5_000;
export const BREAKER_OPEN_MAX_MS = 30_000;
/** Probe calls that must all succeed to close a half-open breaker. A single success may be luck. */
export const BREAKER_PROBES = 3;
/**
 * How long a half-open circuit breaker waits for a probe's result. Twice the attempt timeout, so that the probe
 * normally ends first.
 */
export const BREAKER_PROBE_LEASE_MS = 2 * ATTEMPT_TIMEOUT_MS;

/**
 * An open circuit breaker sends a probe after only this delay if its node responds again, so that a recovered node is
 * in use within 2 s.
 */
export const BREAKER_EARLY_PROBE_MS = 1_000;
/**
 * When a hedged call completes, its slower attempts are still tracked to judge their nodes' health. This limits their
 * number.
 */
export const STRAGGLERS_MAX = 1_024;
export const STRAGGLER_BYTES_MAX = 16 * 1024 * 1024;

/** The retry quota of the AWS SDKs (standard mode): bucket size, retry costs and the refund per success. */
export const RETRY_BUDGET_TOKENS = 500;
export const RETRY_COST_TOKENS = 5;
export const RETRY_TIMEOUT_COST_TOKENS = 10;
export const SUCCESS_REFUND_TOKENS = 1;
/** Envoy's retry budget: retries and hedges may be this fraction of the calls in flight, or the minimum below. */
export const EXTRA_ATTEMPTS_SHARE = 0.2;
export const EXTRA_ATTEMPTS_MIN = 3;

/** How long a busy client may delay a call to batch it: about the interval between a busy node's replies. */
export const LINGER_MS = 20;
/** Calls are not delayed for batching if fewer than this many are in flight at their level. */
export const LINGER_FROM_CALLS = 16;
/** The batch size at which per-call cost equals the frame overhead (`npm run bench -- --concurrency 1,256`). */
export const FULL_FRAME_CALLS = 32;
/** How long a restarted node is spared optional work, so that it can catch up and warm up its JIT. */
export const SLOW_START_MS = 30_000;
/**
 * For this long after writing a key, a client sends level ONE reads of it to the key's primary replica, which most
 * likely has the write.
 */
export const READ_FROM_PRIMARY_MS = 5_000;

/** Hedging after the p99 costs about one request in a hundred (Dean and Barroso, "The Tail at Scale", 2013). */
export const HEDGE_QUANTILE = 0.99;
export const HEDGE_DELAY_MIN_MS = 10;
export const HEDGE_DELAY_MAX_MS = 500;
export const HEDGES_MAX = 1;
/** The minimum number of samples needed to estimate a p99. */
export const HEDGE_SAMPLES_MIN = 100;
/** The sliding window for the p99. It advances one slice at a time. */
export const LATENCY_WINDOW_MS = 30_000;
export const LATENCY_SLICES = 6;

/** The decay time of a node's peak latency average, as in Finagle and linkerd2. */
export const LOAD_DECAY_MS = 10_000;
/** Maximum calls queued in a throttle. Further calls are rejected immediately. */
export const THROTTLE_WAITING_MAX = 10_000;

/**
 * The phi at which a peer is suspected: one false alarm in 10^8 heartbeats (Hayashibara et al. 2004; Akka's default).
 */
export const PHI_THRESHOLD = 8;
/**
 * Minimum standard deviation of heartbeat intervals, so that a GC pause or a busy core does not look like a failure.
 */
export const ARRIVAL_DEVIATION_MIN_MS = 100;
/** A peer unreachable for this long is considered dead. Nothing is sent to it until its link recovers. */
export const DEAD_AFTER_MS = 5 * SUSPECT_AFTER_MS;
/** How long a recovered link must stay healthy before it is trusted. Doubles with each failure. */
export const PROBATION_MIN_MS = 2 * HEARTBEAT_MS;
/**
 * The longest that a recovered link must stay healthy before it is trusted. Short enough that a recovered node is in
 * use within 2 s.
 */
export const PROBATION_MAX_MS = 1_500;
/** A link's failure count drops by one for each healthy period of this length. */
export const LINK_FAILURE_DECAY_MS = 10_000;

/** Maximum bytes of hints per target node. Anti-entropy repairs the writes that do not fit. */
export const HINT_BYTES_MAX = 128 * 1024 * 1024;
/** The memory for the index of all hints. */
export const HINT_INDEX_BYTES_MAX = 128 * 1024 * 1024;
/** The bytes that a hinted handoff entry takes in memory and on disk, in addition to the write that it holds. */
export const HINT_OVERHEAD_BYTES = 128;
/** How long a write that reached too few replicas waits for other nodes to confirm storing it for hinted handoff. */
export const HINT_WAIT_MS = 250;
export const HINT_LIFETIME_MS = 3 * 3_600_000;
/** How often a node checks for expired or deliverable hints. */
export const HINT_SWEEP_PERIOD_MS = 1_000;
export const HINT_BYTES_PER_SECOND = 1024 * 1024;

/**
 * The tombstone grace period (G in rule 17). Must exceed the hint lifetime, operation lifetime and maximum clock skew.
 */
export const TOMBSTONE_GRACE_MS = HINT_LIFETIME_MS + 3_600_000;

/** How often expired entries are removed from the conflict ledger. */
export const LEDGER_SWEEP_PERIOD_MS = 3_600_000;
/** How long the removal of a dead node waits for other nodes that are down: longer than a restart takes. */
export const REMOVAL_WAIT_MS = 20_000;
/** How often a node looks for tombstones that may be collected. */
export const TOMBSTONE_GC_PERIOD_MS = 60_000;
/** Tombstones per garbage collection batch. */
export const TOMBSTONE_GC_BATCH_SIZE = 64;
export const CONFLICT_LIFETIME_MS = 7 * 24 * 3_600_000;
/** Bytes of each value that are kept in the conflict ledger. */
export const CONFLICT_VALUE_BYTES_MAX = 4 * 1024;
/** Writes to a key that are closer together than normal clock skew count as concurrent. */
export const CONCURRENT_WITHIN_MS = CLOCK_WARN_MS;

/**
 * The fraction of requests sampled to estimate latency and staleness at every consistency level. A sampled read queries
 * all replicas again, so the per-second cap below keeps the cost at 1 to 2 % of a core.
 */
export const COUNTERFACTUAL_SHARE = 0.01;
export const COUNTERFACTUALS_PER_SECOND_MAX = 10;
/** A slower reply to a sampled request counts as a failure, since a client's attempt would have timed out. */
export const COUNTERFACTUAL_TIMEOUT_MS = ATTEMPT_TIMEOUT_MS;
/** The window over which sampled requests are reported. It holds 30 samples at 100 requests per second. */
export const COUNTERFACTUAL_WINDOW_MS = 30_000;
/** The interval between live statistics samples. */
export const LIVE_PERIOD_MS = 1_000;
export const WATCHERS_MAX = 32;
/** A live statistics subscriber is disconnected after it is too slow for this many consecutive samples. */
export const WATCH_MISSES_MAX = 5;

/** The first port that `fulcrum gateway` tries. */
export const GATEWAY_PORT_FIRST = 7_700;

/** The standard Redis port, used by `fulcrum redis`. */
export const REDIS_PORT = 6_379;

/** The default port of `fulcrum balance`. */
export const L4_PORT = GRPC_PORT_FIRST - 1;
/** Load balancer health checks: the interval, and the consecutive results that mark a node down (fall) or up (rise). */
export const L4_CHECK_PERIOD_MS = 250;
export const L4_FALL = 2;
export const L4_RISE = 1;
/** The timeout for health checks and backend connections, equal to HAProxy's connect timeout in the tests. */
export const L4_CONNECT_TIMEOUT_MS = 500;
/** Maximum concurrent client connections. Each uses two file descriptors. */
export const L4_CONNECTIONS_MAX = 1_024;
/** How long the balancer drains connections on shutdown. A limit is needed because SDK streams stay open. */
export const L4_DRAIN_MS = 5_000;
/** The idle time before TCP keepalive probes start. */
export const L4_KEEPALIVE_MS = 30_000;

/** The store keeps a record in a value file, outside LevelDB, if its value has at least this size. */
export const LARGE_VALUE_BYTES_MIN = 512;

/** The time from the end of one background scrub to the start of the next. */
export const SCRUB_PERIOD_MS = 7 * 24 * 3_600_000;
/** How much longer an index entry or a transaction's result lives than what it serves, to cover timeouts and skew. */
export const EXPIRY_MARGIN_MS = 60_000;
