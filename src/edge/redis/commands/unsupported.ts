/** Unsupported Redis commands, and the alternatives that their error messages suggest. */
import { ErrorReply } from '../resp/reply.js';

interface UnsupportedGroup {
  /** Name of the unsupported feature. */
  readonly what: string;
  readonly names: string;
  readonly instead: string;
}

const JSON_VALUE_ADVICE = 'Store one JSON value (SET key json), or use one key per item';

export const UNSUPPORTED_GROUPS: readonly UnsupportedGroup[] = [
  {
    what: 'hashes',
    names:
      'HDEL HEXISTS HEXPIRE HEXPIREAT HGET HGETALL HGETDEL HGETEX HINCRBY HINCRBYFLOAT HKEYS HLEN HMGET HMSET HPERSIST ' +
      'HPEXPIRE HPTTL HRANDFIELD HSCAN HSET HSETEX HSETNX HSTRLEN HTTL HVALS',
    instead: `${JSON_VALUE_ADVICE} (SET user:1:name ada) and list them with SCAN 0 MATCH user:1:*`,
  },
  {
    what: 'lists',
    names:
      'BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH LINDEX LINSERT LLEN LMOVE LMPOP LPOP LPOS LPUSH LPUSHX LRANGE LREM LSET LTRIM ' +
      'RPOP RPOPLPUSH RPUSH RPUSHX',
    instead: `${JSON_VALUE_ADVICE}, numbered with INCR`,
  },
  {
    what: 'sets',
    names:
      'SADD SCARD SDIFF SDIFFSTORE SINTER SINTERCARD SINTERSTORE SISMEMBER SMEMBERS SMISMEMBER SMOVE SPOP SRANDMEMBER SREM ' +
      'SSCAN SUNION SUNIONSTORE',
    instead: 'Use one key per member (SET online:ada 1), test it with EXISTS and list members with SCAN',
  },
  {
    what: 'sorted sets',
    names:
      'BZMPOP BZPOPMAX BZPOPMIN ZADD ZCARD ZCOUNT ZDIFF ZDIFFSTORE ZINCRBY ZINTER ZINTERCARD ZINTERSTORE ZLEXCOUNT ZMPOP ' +
      'ZMSCORE ZPOPMAX ZPOPMIN ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANGESTORE ZRANK ZREM ZREMRANGEBYLEX ' +
      'ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION ZUNIONSTORE',
    instead: 'Put the score in the key, and use the ordered range scans of the SDK',
  },
  {
    what: 'streams',
    names:
      'XACK XACKDEL XADD XAUTOCLAIM XCLAIM XDEL XDELEX XGROUP XINFO XLEN XPENDING XRANGE XREAD XREADGROUP XREVRANGE XSETID XTRIM',
    instead: 'Number entries with INCR and store each under its number; the SDK scans them in order',
  },
  {
    what: 'geospatial, HyperLogLog or bit operations',
    names:
      'GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUSBYMEMBER GEOSEARCH GEOSEARCHSTORE PFADD PFCOUNT PFMERGE BITCOUNT ' +
      'BITFIELD BITFIELD_RO BITOP BITPOS GETBIT SETBIT LCS',
    instead: 'Store the value as bytes, and modify it atomically with `update` in the SDK',
  },
  {
    what: 'commands that copy keys or move them between databases',
    names: 'COPY MOVE SWAPDB',
    instead: 'WATCH and GET the key, then write it between MULTI and EXEC',
  },
  {
    what: 'functions',
    names: 'FCALL FCALL_RO FUNCTION',
    instead: 'Run the code as a script with EVAL',
  },
  {
    what: 'general pub/sub',
    names: 'PUBLISH SSUBSCRIBE SPUBLISH SUNSUBSCRIBE PUBSUB MONITOR',
    instead: 'SET a key instead, and subscribe to its changes with `SUBSCRIBE __keyspace@0__:KEY`',
  },
  {
    what: 'Redis administration commands',
    names:
      'ACL ASKING BGREWRITEAOF BGSAVE CLUSTER DEBUG DUMP FAILOVER LASTSAVE LATENCY LOLWUT MEMORY MIGRATE ' +
      'MODULE OBJECT PSYNC RANDOMKEY READONLY READWRITE REPLICAOF RESTORE ROLE SAVE SHUTDOWN SLAVEOF SLOWLOG SORT SORT_RO ' +
      'SYNC WAITAOF',
    instead: 'Manage the cluster with `fulcrum status`, `top`, `backup`, `user` and `policy`',
  },
];

const GROUP_BY_COMMAND: ReadonlyMap<string, UnsupportedGroup> = new Map(
  UNSUPPORTED_GROUPS.flatMap((group) => group.names.split(' ').map((name) => [name, group] as const)),
);

/** Returns the error for an unsupported or unknown command. */
export function unsupportedCommand(name: string): ErrorReply {
  const group = GROUP_BY_COMMAND.get(name);
  if (group === undefined)
    return new ErrorReply(`ERR unknown command '${name.slice(0, 128)}'. COMMAND LIST shows the supported commands.`);
  return new ErrorReply(`ERR ${name} is not supported: Fulcrum has no ${group.what}. ${group.instead}.`);
}
