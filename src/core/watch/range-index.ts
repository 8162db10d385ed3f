/** Finds the ranges that contain a key without examining the others: an interval tree, balanced as a treap. */
import { compareEnds, compareKeys, type KeyRange } from '../scan/key-range.js';
import { hashText } from '../util/hash.js';

interface TreeNode<T> {
  readonly from: string;
  readonly to: string;
  readonly value: T;
  /** Orders the nodes that have the same `from`. */
  readonly id: number;
  /** At least that of every node below. Priorities are pseudorandom, so the depth is logarithmic. */
  readonly priority: number;
  /** The highest `to` in this subtree. */
  end: string;
  left: Tree<T>;
  right: Tree<T>;
}

type Tree<T> = TreeNode<T> | undefined;

export class RangeIndex<T> {
  #root: Tree<T>;
  #lastId = 0;

  /** Adds a range, and returns a function that removes it. */
  add({ from, to }: Pick<KeyRange, 'from' | 'to'>, value: T): () => void {
    const id = (this.#lastId += 1);
    const node = { from, to, value, id, priority: hashText(String(id)), end: to, left: undefined, right: undefined };
    const [before, after] = split(this.#root, from, id);
    this.#root = merge(merge(before, node), after);
    return () => {
      const [lower, rest] = split(this.#root, from, id);
      this.#root = merge(lower, split(rest, from, id + 1)[1]);
    };
  }

  /** Returns the value of each range that contains the key, ordered by the range's start and then by its age. */
  valuesAt(key: string): T[] {
    const values: T[] = [];
    collect(this.#root, key, values);
    return values;
  }
}

function collect<T>(tree: Tree<T>, key: string, values: T[]): void {
  for (let node = tree; node !== undefined && isBeforeEnd(key, node.end); node = node.right) {
    collect(node.left, key, values);
    if (compareKeys(key, node.from) < 0) return;
    if (isBeforeEnd(key, node.to)) values.push(node.value);
  }
}

function isBeforeEnd(key: string, end: string): boolean {
  return end === '' || compareKeys(key, end) < 0;
}

/** Splits a tree into the nodes that sort before `from` and `id`, and the rest. */
function split<T>(tree: Tree<T>, from: string, id: number): readonly [Tree<T>, Tree<T>] {
  if (tree === undefined) return [undefined, undefined];
  const isBefore = (compareKeys(tree.from, from) || tree.id - id) < 0;
  const [lower, upper] = split(isBefore ? tree.right : tree.left, from, id);
  return isBefore ? [link(tree.left, tree, lower), upper] : [lower, link(upper, tree, tree.right)];
}

/** Joins two trees. Every node of `lower` must sort before those of `upper`. */
function merge<T>(lower: Tree<T>, upper: Tree<T>): Tree<T> {
  if (lower === undefined || upper === undefined) return lower ?? upper;
  return lower.priority > upper.priority
    ? link(lower.left, lower, merge(lower.right, upper))
    : link(merge(lower, upper.left), upper, upper.right);
}

function link<T>(left: Tree<T>, node: TreeNode<T>, right: Tree<T>): TreeNode<T> {
  node.left = left;
  node.right = right;
  node.end = left !== undefined && compareEnds(left.end, node.to) > 0 ? left.end : node.to;
  if (right !== undefined && compareEnds(right.end, node.end) > 0) node.end = right.end;
  return node;
}
