/** The calls of the bank workload. None of them changes the total, and none writes an account without consensus. */
import type { Client } from '../../src/client/client.js';
import type { GetResult } from '../../src/client/results.js';
import { FulcrumError } from '../../src/core/errors.js';
import type { SeededRandom } from '../measure/seeded-random.js';
import { ACCOUNTS, OPENING_BALANCE } from './accounts.js';

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  /** The payer's memo, if the transfer also writes it. */
  readonly memo: { readonly key: string; readonly text: string } | undefined;
  readonly options: { readonly timeoutMs: number; readonly opId: string | undefined };
}

type SendTransfer = (client: Client) => Promise<unknown>;

const AMOUNT_MAX = 20;

export class BankCalls {
  /**
   * Pending repeats and outcome look-ups of transfers, keyed by the client that sent the transfer. A different client
   * sends each one as its next call.
   */
  readonly #followUps = new Map<Client, SendTransfer>();

  readonly keys: readonly string[];

  constructor(
    private readonly timeoutMs: number,
    private readonly hasMemos: boolean,
  ) {
    this.keys = hasMemos ? [...ACCOUNTS, ...ACCOUNTS.map(memoKeyOf)] : ACCOUNTS;
  }

  async next(client: Client, random: SeededRandom, label: () => string): Promise<unknown> {
    const { timeoutMs } = this;
    for (const [origin, send] of this.#followUps) {
      if (origin === client) continue;
      this.#followUps.delete(origin);
      return send(client);
    }
    const from = ACCOUNTS[random.below(ACCOUNTS.length)]!;
    const memo = this.hasMemos ? { key: memoKeyOf(from), text: label() } : undefined;
    const draw = random.unit();
    if (draw < 0.25) return client.snapshot(this.keys, { timeoutMs });
    if (draw < 0.35) return rewriteBalance(client, from, timeoutMs);
    const to = ACCOUNTS.filter((key) => key !== from)[random.below(ACCOUNTS.length - 1)]!;
    const options = { timeoutMs, opId: random.unit() < 0.3 ? label() : undefined };
    const transfer = { from, to, amount: 1 + random.below(AMOUNT_MAX), memo, options };
    const send = draw < 0.7 ? await prepareCommitTransfer(client, transfer) : makeTransactionTransfer(transfer);
    if (options.opId !== undefined) this.#followUps.set(client, send);
    return send(client).catch((error: unknown) => {
      const operation = error instanceof FulcrumError ? error.operation : undefined;
      if (operation !== undefined)
        this.#followUps.set(client, (other) => other.resolveTransaction(operation, { timeoutMs }));
      throw error;
    });
  }
}

/** Both transfers and puts at ONE write an account's memo. Such a put of its balance would change the total. */
function memoKeyOf(key: string): string {
  return `${key}-memo`;
}

/** Gives an account a new version with the same balance, so that single-key calls compete with transactions. */
async function rewriteBalance(client: Client, key: string, timeoutMs: number): Promise<unknown> {
  const read = await client.get<number>(key, { level: 'QUORUM', timeoutMs });
  return client.compareAndSet(key, read.value ?? OPENING_BALANCE, { expect: expectationOf(read), timeoutMs });
}

async function prepareCommitTransfer(
  reader: Client,
  { from, to, amount, memo, options }: Transfer,
): Promise<SendTransfer> {
  const [payer, payee] = await reader.snapshot<number>([from, to], { timeoutMs: options.timeoutMs });
  const [debited, credited] = balancesAfter(amount, payer.value, payee.value);
  return (client) => {
    const atomic = client
      .atomic()
      .check(from, expectationOf(payer))
      .check(to, expectationOf(payee))
      .put(from, debited)
      .put(to, credited);
    return (memo ? atomic.put(memo.key, memo.text) : atomic).commit(options);
  };
}

function makeTransactionTransfer({ from, to, amount, memo, options }: Transfer): SendTransfer {
  return (client) =>
    client.transaction(async (tx) => {
      const [payer, payee] = await Promise.all([tx.get<number>(from), tx.get<number>(to)]);
      const [debited, credited] = balancesAfter(amount, payer.value, payee.value);
      tx.put(from, debited);
      tx.put(to, credited);
      if (memo) tx.put(memo.key, memo.text);
    }, options);
}

function balancesAfter(amount: number, payer = OPENING_BALANCE, payee = OPENING_BALANCE): [number, number] {
  const paid = Math.min(amount, payer);
  return [payer - paid, payee + paid];
}

function expectationOf({ found, version }: Pick<GetResult, 'found' | 'version'>): string {
  return found ? version! : 'absent';
}
