/** Sample handshake messages for clients, nodes and peer links. */
const process = { node: 'n1', incarnation: '0123456789abcdef' };

export const clientHello = { client: process, pipe: 3, bulk: true };

export const nodeHello = {
  cluster: 'größer',
  process,
  policy: 'PA/EC' as const,
  policyEpoch: 7,
  replicas: 3,
  move: { to: { nodes: ['n1', 'n2', 'n4'], replicas: 3 }, isSettling: true },
  membersEpoch: 9,
  nodes: [{ id: 'n1', address: '127.0.0.1:7401' }],
  clock: 1_700_000_000_000_000,
};

export const linkHello = {
  cluster: 'c',
  process,
  epochs: { policy: 1, config: 2 },
  members: { nodes: ['n1', 'n2'], replicas: 2 },
  to: 'n2',
  link: 9,
  bulk: false,
  log: { log: process.incarnation, position: 3 },
  software: { release: '1.2.3', wireVersion: 9 },
};
