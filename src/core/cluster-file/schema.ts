/**
 * The JSON schema (draft 7) of the cluster file. The parser validates against it, and `npm run schema` generates
 * cluster.schema.json from it. Each description must read well after "must be" in an error message.
 */
import {
  GRPC_PORT_FIRST,
  HTTP_PORT_FIRST,
  NODES_MAX,
  REDIS_PORT,
  REPLICAS_DEFAULT,
  REPLICAS_MAX,
} from '../defaults.js';
import { POLICIES, POLICY_DEFAULT } from '../policy.js';
import { ADDRESS_PATTERN } from './address.js';
import { COMMENT_PATTERN, type Schema } from './schema-validator.js';

/** Valid node and cluster names. */
export const NAME_PATTERN = '^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$';
const HOST_NAME_PATTERN = '^[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$';

/** Refuses every field that an object's `properties` lack, except comments. */
const ONLY_COMMENTS = { additionalProperties: false, patternProperties: { [COMMENT_PATTERN]: {} } } as const;

function addressSchema(description: string, port: number): Schema {
  return { type: 'string', pattern: ADDRESS_PATTERN, description, examples: [`10.0.0.1:${port}`] };
}

function filePathSchema(description: string, example: string): Schema {
  return { type: 'string', minLength: 1, description, examples: [example] };
}

const NODE_SCHEMA: Schema = {
  type: 'object',
  description: 'a node: { id, address, http }',
  required: ['id', 'address', 'http'],
  ...ONLY_COMMENTS,
  properties: {
    id: {
      type: 'string',
      pattern: NAME_PATTERN,
      description: 'the name of the node, 1 to 64 letters, digits, "-" or "_"',
      examples: ['n1'],
    },
    zone: {
      type: 'string',
      pattern: NAME_PATTERN,
      description: 'the name of a rack or availability zone, 1 to 64 letters, digits, "-" or "_"',
      examples: ['eu-west-1a'],
    },
    address: addressSchema('host:port for gRPC, where clients and the other nodes reach this node', GRPC_PORT_FIRST),
    http: addressSchema('host:port for HTTP: /healthz, /readyz, /metrics and /live', HTTP_PORT_FIRST),
    redis: addressSchema("host:port of the node's Redis endpoint", REDIS_PORT),
    listen: {
      type: 'string',
      pattern: '^[0-9A-Za-z.:-]+$',
      description: 'the local address to bind to, if it differs from the host in "address"',
      examples: ['0.0.0.0'],
    },
    folder: filePathSchema(
      "the node's data folder, relative to the cluster file (default: the node id)",
      '/var/lib/fulcrum',
    ),
    advertise: addressSchema(
      'host:port of a proxy or load balancer through which clients reach this node',
      GRPC_PORT_FIRST,
    ),
    dial: {
      type: 'object',
      description: 'the proxies through which this node reaches its peers, { peer id: host:port }',
      examples: [{ n2: `10.0.0.9:${GRPC_PORT_FIRST}` }],
      additionalProperties: addressSchema('host:port of a proxy to that peer', GRPC_PORT_FIRST),
    },
  },
};

const CLIENT_LIMIT_SCHEMA: Schema = {
  type: 'object',
  description: 'the rate limit per client and node, { ratePerSecond, burst, perByte }',
  required: ['ratePerSecond'],
  ...ONLY_COMMENTS,
  properties: {
    ratePerSecond: { type: 'number', exclusiveMinimum: 0, description: 'a number of requests above 0' },
    burst: { type: 'number', minimum: 1, description: 'a burst size of at least 1 request' },
    perByte: {
      type: 'number',
      minimum: 0,
      default: 0,
      description: 'the number of extra requests that each byte of key and value counts as (0 or more)',
    },
  },
};

const TLS_SCHEMA: Schema = {
  type: 'object',
  description: 'an object { ca, cert, key, client: { cert, key } } that names files in PEM form',
  required: ['ca', 'cert', 'key', 'client'],
  ...ONLY_COMMENTS,
  properties: {
    ca: filePathSchema('the CA certificate file, relative to the cluster file', 'certs/ca.pem'),
    cert: filePathSchema("each node's certificate file; {id} is replaced by the node id", 'certs/{id}.pem'),
    key: filePathSchema("each node's private key file; {id} is replaced by the node id", 'certs/{id}.key'),
    client: {
      type: 'object',
      description: 'the credentials of clients, including the fulcrum command: { cert, key }',
      required: ['cert', 'key'],
      ...ONLY_COMMENTS,
      properties: {
        cert: filePathSchema('the client certificate file', 'certs/client.pem'),
        key: filePathSchema('the client private key file', 'certs/client.key'),
      },
    },
    name: {
      type: 'string',
      pattern: HOST_NAME_PATTERN,
      description: 'the name to verify in node certificates (default: the host that is dialled)',
      examples: ['kv.example'],
    },
  },
};

export const CLUSTER_SCHEMA: Schema = {
  $schema: 'http://json-schema.org/draft-07/schema#',
  title: 'A Fulcrum cluster: its nodes, where they listen and keep their data, and the policy they follow',
  type: 'object',
  description: 'an object { name, nodes }',
  required: ['name', 'nodes'],
  ...ONLY_COMMENTS,
  properties: {
    $schema: {
      type: 'string',
      description: 'the path or URL of this schema, for editors',
      examples: ['./node_modules/fulcrum-kv/cluster.schema.json'],
    },
    name: {
      type: 'string',
      pattern: NAME_PATTERN,
      description: 'the name of the cluster, 1 to 64 letters, digits, "-" or "_"',
      examples: ['shop'],
    },
    policy: {
      type: 'string',
      enum: POLICIES,
      default: POLICY_DEFAULT,
      description: `the policy of a new cluster, one of ${POLICIES.join(', ')}`,
    },
    replicas: {
      type: 'integer',
      minimum: 1,
      maximum: REPLICAS_MAX,
      description: `the replication factor, from 1 to ${REPLICAS_MAX} and at most the node count (default: ${REPLICAS_DEFAULT}, or the node count if lower)`,
    },
    nodes: {
      type: 'array',
      minItems: 1,
      maxItems: NODES_MAX,
      items: NODE_SCHEMA,
      anyOf: [{ items: { required: ['zone'] } }, { items: { not: { required: ['zone'] } } }],
      description: `a list of 1 to ${NODES_MAX} nodes`,
    },
    tls: TLS_SCHEMA,
    clientLimit: CLIENT_LIMIT_SCHEMA,
    insecure: {
      type: 'boolean',
      default: false,
      description:
        'true to give every client full access until there are users, and to accept other machines without TLS, otherwise false',
    },
    rebalanceBytesPerSecond: {
      type: 'integer',
      minimum: 10_000,
      description:
        'The most bytes per second that one node receives in the bulk copy of a rebalance or recovery. Unlimited by default.',
    },
    diskReserveBytes: {
      type: 'integer',
      minimum: 8 * 2 ** 20,
      maximum: 2 ** 50,
      description:
        "the free disk space below which a node refuses new data, in bytes, from 8388608 (8 MiB) to 1 PiB (default: sized by the node's data)",
    },
    counterfactuals: {
      type: 'number',
      minimum: 0,
      maximum: 1,
      default: 0.01,
      description:
        'the fraction of requests, from 0 to 1, sampled to measure latency and staleness at the other levels',
    },
    chaos: {
      type: 'boolean',
      default: false,
      description: 'true to enable clock and disk fault injection (tests only), else false',
    },
  },
};
