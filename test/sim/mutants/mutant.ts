/** A text replacement in the compiled code. */
export interface Patch {
  /** The path relative to src/, without the extension. */
  readonly file: string;
  /** The code to replace. It must occur exactly once, ignoring whitespace. */
  readonly find: string;
  readonly by: string;
}

/** A planted bug. */
export interface Mutant extends Patch {
  /** The unique name used in reports and matched by `--only`. */
  readonly name: string;
  /** Additional patches that disable redundant safeguards, which would otherwise mask the bug. */
  readonly and?: readonly Patch[];
}

const ASSERTIONS_REMOVED: Patch = { file: 'core/invariants', find: 'onFatal(violation); throw violation;', by: '' };

/** Returns the same bug in a node that continues after a violated invariant, so that only the checkers can find it. */
export function withoutAssertions(mutant: Mutant): Mutant {
  return { ...mutant, name: `${mutant.name}, without assertions`, and: [...(mutant.and ?? []), ASSERTIONS_REMOVED] };
}

export function patchesOf(mutant: Mutant): readonly Patch[] {
  return [mutant, ...(mutant.and ?? [])];
}

/** Applies a patch. Throws unless `find` matches exactly once, which means that the patch needs updating. */
export function plant({ file, find, by }: Patch, code: string): string {
  const pattern = find
    .split(/\s+/)
    .map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'))
    .join('\\s*');
  const found = [...code.matchAll(new RegExp(pattern, 'g'))];
  if (found.length !== 1) throw new Error(`expected one match, but ${found.length} places in ${file} match: ${find}`);
  const [{ index, 0: text }] = found as [RegExpExecArray];
  return code.slice(0, index) + by + code.slice(index + text.length);
}
