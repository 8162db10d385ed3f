/**
 * Planted bugs for the node's assertions that no bug in mutants.ts reaches in a scenario. Only the assertion must find
 * them: some do no harm that a checker could see.
 */
import type { Mutant } from './mutant.js';

/**
 * It strikes inside a request handler, which turns exceptions into error replies. It also matches the node's bundle.
 */
export const OWNER_WRITE_KEEPS_BALLOT: Mutant = {
  name: 'an owner write stored under its parent ballot',
  file: 'core/register/owner-path',
  find: 'accepted: ballot, state, maxOpTime }, outcome',
  by: 'accepted: { ...ballot, sub: ballot.sub - 1 }, state, maxOpTime }, outcome',
};

export const ASSERTION_MUTANTS: readonly Mutant[] = [
  OWNER_WRITE_KEEPS_BALLOT,
  {
    name: 'an accept that ignores higher ballots',
    file: 'core/register/register',
    find: 'compareBallots(ballot, record.promised) < 0 || compareBallots(ballot, record.accepted) < 0 ||',
    by: '',
  },
  {
    name: 'a prepare that ignores higher ballots',
    file: 'core/register/register',
    find: 'compareBallots(ballot, highestBallotOf(record)) <= 0',
    by: 'false',
  },
  {
    name: 'an accept at the ballot floor',
    file: 'core/register/register',
    find: 'compareBallots(ballot, floor) <= 0',
    by: 'false',
  },
  {
    name: 'a promise that drops the state',
    file: 'core/register/register',
    find: '{ ...record, promised: ballot }',
    by: '{ ...record, promised: ballot, state: null }',
  },
  {
    name: "a peer's lower ballot floor adopted",
    file: 'node/replica/replica',
    find: 'if (compareBallots(floor, this.#floor) > 0)',
    by: 'if (compareBallots(floor, this.#floor) !== 0)',
  },
  {
    name: 'a WAL position skipped',
    file: 'node/log/write-ahead-log',
    find: 'this.#durablePosition = position;',
    by: 'this.#durablePosition = position + 1;',
  },
  {
    name: 'a checkpoint ahead of the WAL',
    file: 'node/log/checkpoints',
    find: 'position: log.durable }',
    by: 'position: log.durable + 1000 }',
  },
  {
    name: 'an older membership configuration adopted',
    file: 'node/members/local-membership',
    find: 'const isNew = config.epoch > this.#config.epoch;',
    by: 'const isNew = config.epoch !== this.#config.epoch;',
  },
  {
    name: 'a rebalance phase without a new epoch',
    file: 'core/members/membership-config',
    find: 'epoch: config.epoch + 1, logs: Object.fromEntries(logs)',
    by: 'logs: Object.fromEntries(logs)',
  },
  {
    name: 'the replication factor changed in one step',
    file: 'core/members/rebalance-plan',
    find: 'replicas + Math.sign(goal.replicas - replicas)',
    by: 'goal.replicas',
    and: [{ file: 'core/members/rebalance-plan', find: 'if (!hasVoters)', by: 'if (false)' }],
  },
  {
    name: 'a rebalance step finished after its bulk copy',
    file: 'core/members/rebalance-plan',
    find: 'if (!move.isSettling)',
    by: 'if (false)',
  },
];
