import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { decodeLinkRequest, encodeLinkHello } from '../../../src/adapters/wire/link-frames.js';
import { configField } from '../../../src/adapters/wire/membership-codec.js';
import { decodeNodeFrame, encodeNodeHello } from '../../../src/adapters/wire/pipe-frames.js';
import { VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import { INITIAL_MEMBERSHIP_CONFIG } from '../../../src/core/members/membership-config.js';
import { withChange, withNextPhase, type Layout } from '../../../src/core/members/rebalance-plan.js';
import { withInitialPlacement } from '../../../src/core/members/placement-steps.js';
import { linkHello, nodeHello } from './sample-handshakes.js';

const zoned = withInitialPlacement({ nodes: ['n1', 'n2'], replicas: 2, zones: { n1: 'eu', n2: 'us' } });

test('every membership configuration during the largest migration to zones round-trips and fits in a value', (t) => {
  const nodes = Array.from({ length: 30 }, (_, index) => String(index).padStart(64, 'n'));
  const zones = Object.fromEntries(nodes.map((node, index) => [node, `z${index % 7}`]));
  let layout = withChange(
    { nodes, replicas: 9, addresses: {}, goal: null, move: null },
    { kind: 'zones', zones },
  ) as Layout;
  for (; layout.goal !== null; layout = withNextPhase(layout)) {
    const config = { ...INITIAL_MEMBERSHIP_CONFIG, layout };
    const text = JSON.stringify(config);
    t.true(JSON.stringify(configField.unpack(configField.pack(config))) === text);
    t.true(text.length < VALUE_BYTES_MAX / 4);
  }
});

test('the client handshake carries the placement', (t) => {
  const plain = { ...nodeHello, replicas: 2, nodes: zoned.nodes.map((id) => ({ id, address: 'h:1' })) };
  const adopting = { ...plain, move: { to: zoned, isSettling: false } };
  const adopted = { ...plain, zones: zoned.zones, placement: zoned.placement, move: null, lost: ['n2'] };
  for (const hello of [adopting, adopted]) {
    t.like(decodeNodeFrame(encodeNodeHello(hello, 15)), { hello });
  }
});

test('the link handshake carries the zones, so that nodes with different cluster files refuse each other', (t) => {
  t.like(decodeLinkRequest(encodeLinkHello({ ...linkHello, members: zoned })), {
    hello: { members: { zones: zoned.zones } },
  });
});

test('a placement table that does not match its nodes is rejected', (t) => {
  const tables = [
    [],
    [{ nodes: [0, 2], ends: [1] }],
    [{ nodes: [1, 1], ends: [1] }],
    [{ nodes: [0], ends: [1] }],
    [{ nodes: [0, 1], ends: [] }],
  ];
  for (const wrong of [{ zones: { n1: 'eu' } }, ...tables.map((placement) => ({ placement }))]) {
    const layout = { ...zoned, ...wrong, addresses: {}, goal: null, move: null };
    t.throws(() => configField.unpack(configField.pack({ ...INITIAL_MEMBERSHIP_CONFIG, layout })), {
      instanceOf: CodecError,
    });
  }
});
