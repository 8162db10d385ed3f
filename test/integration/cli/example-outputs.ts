/** The expected output of each program in examples/. */
export const EXAMPLE_OUTPUTS: Readonly<Record<string, readonly RegExp[]>> = {
  'session-store': [
    /without a session [1-9]\d* of 60/,
    /with the session's token in the cookie \(\d+ characters\) 0 did not/,
    /is gone by itself/,
  ],
  // The example fails unless the number of answered calls fits the time that they took.
  'rate-limited-api': [/40 calls through both .*: \d+ answered, \d+ told to slow down/, /not held up: 200/],
  'order-intake': [
    /20 orders were taken, each once/,
    /order-0\? applied/,
    /\(fallback, [\d.]+ s old, eventual\)/,
    /closed → open/,
    /\(cache, [\d.]+ s old, eventual\) after .* nobody was asked/,
    /run again: .* linearizable/,
    /near cache:/,
  ],
  'express-shop': [/20 of 20 users still had their basket/, /asked 20 times more: 1\d were refused/],
  shop: [
    /3 concurrent sign-ups .* created 1 customer/,
    /n1 is cut off[^]*12 orders, each sent twice, for 7 books: 7 placed, 5 sold out[^]*healed/,
    /page 3: order-\d+\n7 orders are listed, and 0 books are left/,
  ],
  crm: [
    /creates a tenant on the other: 201/,
    /201, replayed: false, (.*)\n.*201, replayed: true, \1\n/,
    /with that e-mail address: 409/,
    /changed 1 of 2 contacts/,
    /was killed\n.*"first":"Grace","last":"Hopper".*\n.*"total":2/,
    /is on in the other\n.* the other answers 401/,
  ],
  'nightly-job': [
    /lease signal is aborted: .* is lost/,
    /token \d+ is refused: \d+ has been here/,
    /restarted, second worker: done/,
  ],
  'partition-test': [/n1 refuses/, /n2 and n3 go on, linearizable/, /linearizab\w+ +valid/, /nothing was made up/],
};
