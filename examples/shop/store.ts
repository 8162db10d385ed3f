/** The data layer of a small shop. Every call may be repeated after an error, from any process. */
import type { Client, Collection, Page } from 'fulcrum-kv';

interface Customer {
  readonly name: string;
  readonly email: string;
}

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly article: string;
  readonly quantity: number;
}

export class SoldOut extends Error {}

export class Shop {
  readonly stock: Collection<number>;
  readonly #db: Client;
  readonly #customers: Collection<Customer>;
  /** A unique index: the customer id of each e-mail address. */
  readonly #emails: Collection<string>;
  /** Keyed by `CUSTOMER/ORDER`, so that a prefix selects one customer's orders. */
  readonly #orders: Collection<Order>;

  constructor(db: Client) {
    this.#db = db;
    this.stock = db.collection('stock/');
    this.#customers = db.collection('customer/');
    this.#emails = db.collection('email/');
    this.#orders = db.collection('order/');
  }

  /** Creates a customer under a new id. Returns false if another customer has the e-mail address. */
  signUp(id: string, customer: Customer): Promise<boolean> {
    const email = customer.email.toLowerCase();
    return this.#db.transaction(async (tx) => {
      const emails = tx.collection(this.#emails);
      const owner = await emails.get(email);
      if (owner.found) return owner.value === id;
      emails.put(email, id);
      tx.collection(this.#customers).put(id, customer);
      return true;
    });
  }

  /** Stores the order and reduces the stock, once per order id. Throws SoldOut. */
  async placeOrder(order: Order): Promise<void> {
    const { id, customer, article, quantity } = order;
    await this.#db.transaction(
      async (tx) => {
        const stock = tx.collection(this.stock);
        const { value: left = 0 } = await stock.get(article);
        if (left < quantity) throw new SoldOut(`only ${left} of ${article} left`);
        stock.put(article, left - quantity);
        tx.collection(this.#orders).put(`${customer}/${id}`, order);
      },
      { opId: id },
    );
  }

  ordersOf(customer: string, limit: number, cursor?: string): Promise<Page<Order>> {
    return this.#orders.page({ prefix: `${customer}/`, limit, cursor });
  }
}
