import { readFileSync } from 'node:fs';
import { Ajv } from 'ajv';
import test from 'ava';
import { CLUSTER_SCHEMA } from '../../src/core/cluster-file/schema.js';
import { readJson } from '../../src/adapters/cluster-file/json-document.js';
import { parseTopology } from '../../src/core/cluster-file/topology.js';
import { parseClusterFile } from '../../src/adapters/cluster-file/cluster-json.js';
import { FulcrumError } from '../../src/core/errors.js';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const PAGE = read('docs/operations/cluster-file.md');
/** The minimal and the complete example in docs/operations/cluster-file.md. */
const [MINIMAL, FULL] = [...PAGE.matchAll(/```json\n(.*?)```/gs)].map(([, text]) => text!) as [string, string];

/** Returns the validation errors of a cluster file's text. */
function problems(text: string): string[] {
  try {
    parseClusterFile(text, 'cluster.json');
  } catch (error) {
    if (!(error instanceof FulcrumError) || error.code !== 'INVALID_ARGUMENT') throw error;
    const [first, ...lines] = error.message.split('\n');
    return first === 'cluster.json is not a usable cluster file:'
      ? lines.slice(0, -1).map((line) => line.trim())
      : [first!];
  }
  return [];
}

test('a minimal cluster file gets defaults for all optional fields', (t) => {
  const { policy, replicas, nodes } = parseClusterFile(MINIMAL, 'cluster.json');
  t.deepEqual([policy, replicas, nodes[1]?.folder], ['PC/EC', 3, 'n2']);
  const two = { name: 'two', nodes: nodes.slice(0, 2) };
  t.is(parseTopology(two).replicas, 2);
});

test('validation reports all problems, each with its line and the expected value', (t) => {
  const text = `{
  "name": "my shop",
  "policy": "strong",
  "nodes": [
    { "id": "n1", "adress": "db1:7401", "http": "db1:7501" },
    {
      "id": "n2",
      "address": "db2",
      "http": "db2:7501"
    }
  ]
}`;
  const found = problems(text);
  t.is(found.length, 5, found.join('\n'));
  t.regex(found[0]!, /^line 2: "name" must be .*letters, digits.* such as "shop", not "my shop"$/);
  t.regex(found[1]!, /^line 3: "policy" must be .*one of PC\/EC, PC\/EL, PA\/EC, PA\/EL, not "strong"$/);
  t.regex(found[2]!, /^line 5: "nodes\[0\]\.adress" is not known; the fields here are id, zone, address, http/);
  t.regex(found[3]!, /^line 5: "nodes\[0\]\.address" is missing: host:port for gRPC.*such as "10\.0\.0\.1:7401"$/);
  t.regex(found[4]!, /^line 8: "nodes\[1\]\.address" must be host:port for gRPC.*not "db2"$/);
});

for (const [what, text, expected] of [
  ['an empty file', '', /^line 1: unexpected end of the JSON input/],
  ['a missing comma', '{\n  "name": "a"\n  "nodes": []\n}', /^line 2: expected a comma or } at the end of the line/],
  ['a trailing comma', '{\n  "name": "a",\n}', /^line 2: a trailing comma is not allowed before }/],
  ['a comment', '{\n  // ours\n  "name": "a" }', /^line 2: JSON does not allow comments/],
  ['single quotes', "{\n 'name': 1 }", /^line 2: strings need double quotes/],
  ['a name without quotes', '{\n\n name: 1 }', /^line 3: expected a field name in double quotes/],
  ['an unquoted string', '{ "name": shop }', /^line 1: shop is not valid JSON: strings need double quotes/],
  ['a missing colon', '{ "name" "a" }', /^line 1: a colon is missing after "name"/],
  ['a field given twice', '{ "name": "a",\n "name": "b" }', /^line 2: "name" is given twice/],
  ['a truncated file', '{ "name": "a",\n "nodes": [\n', /^line 3: unexpected end of the JSON input/],
  ['text after the end', '{}\n}', /^line 2: nothing may follow/],
  ['a list', '[]', /^line 1: the file must be an object \{ name, nodes \}, not \[\]/],
] as const) {
  test(`${what} is rejected with a line number`, (t) => {
    const found = problems(text);
    t.is(found.length, 1);
    t.regex(found[0]!, expected);
  });
}

test('well-formed JSON is read as JSON.parse reads it', (t) => {
  for (const text of [MINIMAL, FULL, '{"a":["\\u00e9\\"",-1.5e3,true,null,{}],"__proto__":[]}', ' [ ] ', '"x"']) {
    t.deepEqual(readJson(text).value, JSON.parse(text));
  }
});

test('cluster.schema.json is up to date (npm run schema)', (t) => {
  t.deepEqual(JSON.parse(read('cluster.schema.json')), JSON.parse(JSON.stringify(CLUSTER_SCHEMA)));
});

/** Yields variants of a document, each with one value replaced, one field removed or one unknown field added. */
function* changed(value: unknown): Generator {
  yield* [null, true, 0, -1, 1.5, 65, '', 'x', 'x y', 'PA/EL', 'db:1', 'db:70000', [], [value], {}, { x: 'db:1' }];
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries())
      for (const other of changed(item)) yield value.with(index, other) as unknown;
    return;
  }
  for (const name of ['unknown', 'comment', 'x-rack']) yield { ...value, [name]: 1 };
  for (const [name, item] of Object.entries(value)) {
    yield Object.fromEntries(Object.entries(value).filter(([other]) => other !== name));
    for (const other of changed(item)) yield { ...value, [name]: other };
  }
}

test('an independent validator and the parser agree on every file', (t) => {
  const isValid = new Ajv({ strictTypes: false }).compile(JSON.parse(read('cluster.schema.json')) as object);
  const counts = { taken: 0, refused: 0 };
  for (const document of [JSON.parse(FULL) as unknown, ...changed(JSON.parse(FULL))]) {
    const text = JSON.stringify(document);
    // Ignore cross-field constraints, which JSON Schema cannot express.
    const found = problems(text).filter((one) => !/each must be unique|need at least|names no node/.test(one));
    t.is(isValid(document), found.length === 0, `${text}\n${found.join('\n')}`);
    counts[found.length === 0 ? 'taken' : 'refused'] += 1;
  }
  t.true(counts.taken > 50 && counts.refused > 500, JSON.stringify(counts));
});

test('docs/operations/cluster-file.md has every field in its tables and its example', (t) => {
  const { properties, required } = CLUSTER_SCHEMA;
  const fields = [...Object.keys(properties!), ...Object.keys(properties!['nodes']!.items!.properties!)];
  const full = JSON.parse(FULL) as { readonly nodes: readonly object[] };
  t.deepEqual(Object.keys({ ...full, ...full.nodes[0] }).sort(), fields.sort());
  for (const field of fields) t.regex(PAGE, new RegExp(`^\\| \`(nodes\\[\\]\\.)?${field.replace('$', '\\$')}\``, 'm'));
  t.deepEqual(required, ['name', 'nodes']);
});
