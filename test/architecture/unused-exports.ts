import ts from 'typescript';
import { importsOf } from './imports.js';
import type { Sources } from './sources.js';

/** Returns the names that a file declares and exports. Re-exports are excluded. */
function exportsOf(path: string, text: string): string[] {
  const isExported = (node: ts.Node): boolean =>
    ts.canHaveModifiers(node) &&
    ts.getModifiers(node)?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword) === true;
  return ts
    .createSourceFile(path, text, ts.ScriptTarget.Latest)
    .statements.filter(isExported)
    .flatMap((statement) => {
      const declared = ts.isVariableStatement(statement) ? statement.declarationList.declarations : [statement];
      return declared.map((one) => (one as ts.NamedDeclaration).name).filter((name) => name !== undefined);
    })
    .filter(ts.isIdentifier)
    .map(({ text: name }) => name);
}

/** Returns the exports that no other file imports. Files that match `isExempt`, such as entry points, are exempt. */
export function unusedExports(sources: Sources, isExempt: (path: string) => boolean): string[] {
  const taken = new Map<string, Set<string>>();
  for (const [path, text] of sources)
    for (const { file, names } of importsOf(path, text)) {
      if (file === undefined) continue;
      const known = taken.get(file) ?? new Set();
      for (const name of names ?? ['*']) known.add(name);
      taken.set(file, known);
    }
  return [...sources]
    .filter(([path]) => !isExempt(path) && taken.get(path)?.has('*') !== true)
    .flatMap(([path, text]) =>
      exportsOf(path, text)
        .filter((name) => taken.get(path)?.has(name) !== true)
        .map((name) => `${path} exports ${name}, which no other file uses`),
    );
}
