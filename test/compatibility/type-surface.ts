/** Describes exported types by structure. File names, parameter names and non-exported type names are not recorded. */
import ts from 'typescript';

/**
 * A tree of the steps that a program can take from a type: `.member`, `(0)` for a parameter, `()` for a result,
 * `new(0)` for a constructor parameter, `<0>` for a type argument, `[]` for an index signature, and `=string` for a
 * leaf type.
 */
interface Shape {
  readonly [step: string]: Shape;
}

export type ExportShape = readonly [name: string, shape: Shape];
type Step = readonly [name: string, type?: ts.Type];

/** Classes whose constructors are not public API, because users get their instances from a factory function. */
const CONSTRUCTED_INTERNALLY = /^(Client|Admin|Session|NearCache|Collection|Lease|LocalCluster|ChaosCluster)$/;

export class TypeSurface {
  readonly #checker: ts.TypeChecker;
  readonly #exports = new Map<string, ts.Type>();

  /** @param entries - the JavaScript file of each export path; its declarations are beside it */
  constructor(entries: ReadonlyMap<string, string>) {
    const files = [...entries]
      .filter(([, file]) => file.endsWith('.js'))
      .map(([entry, file]) => ({ entry, file: file.replace(/\.js$/, '.d.ts') }));
    const options = { strict: true, module: ts.ModuleKind.NodeNext, lib: ['lib.esnext.d.ts'], types: ['node'] };
    const program = ts.createProgram(
      files.map(({ file }) => file),
      options,
    );
    const checker = program.getTypeChecker();
    this.#checker = checker;
    for (const { entry, file } of files) {
      for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)) {
        const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
        if (symbol.flags & ts.SymbolFlags.Type)
          this.#exports.set(`${entry} type ${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol));
        const isTypeOnly = exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true;
        if (symbol.flags & ts.SymbolFlags.Value && !isTypeOnly)
          this.#exports.set(`${entry} value ${exported.name}`, checker.getTypeOfSymbol(symbol));
      }
    }
  }

  /** Lists the structure of each named type only once: under its exported name, or else at its first use. */
  record(): ExportShape[] {
    const expanded = new Set([...this.#exports.values()].map(identityOf));
    const isNew = (type: ts.Type): boolean => {
      const identity = identityOf(type);
      if (identity === undefined) return true;
      if (expanded.has(identity)) return false;
      expanded.add(identity);
      return true;
    };
    const shapeOf = (types: readonly ts.Type[]): Shape =>
      Object.fromEntries(
        [...this.#steps(types)].map(([step, next]) => [
          step,
          shapeOf(next.filter(isNew).flatMap((type) => (type.isUnion() ? type.types.filter(isNew) : type))),
        ]),
      );
    return [...this.#exports].map(([name, type]) => [name, shapeOf([type])]);
  }

  /**
   * Returns the types, members and parameters that were recorded for an earlier release but are missing from this
   * build.
   */
  missing(recorded: readonly ExportShape[]): string[] {
    const check = (path: string, shape: Shape, types: readonly ts.Type[]): string[] => {
      const steps = this.#steps(types);
      return Object.entries(shape).flatMap(([step, inner]) => {
        const next = steps.get(step);
        return next === undefined ? path + step : check(path + step, inner, next);
      });
    };
    return recorded.flatMap(([name, shape]) => {
      const type = this.#exports.get(name);
      return type === undefined ? name : check(name, shape, [type]);
    });
  }

  /** Returns the members, parameters and results of the types, merged across union members and overloads. */
  #steps(types: readonly ts.Type[]): Map<string, ts.Type[]> {
    const steps = new Map<string, ts.Type[]>();
    for (const [name, next] of types.flatMap((type) => [...this.#stepsFrom(type)])) {
      steps.set(name, [...(steps.get(name) ?? []), ...(next === undefined ? [] : [next])]);
    }
    return steps;
  }

  *#stepsFrom(type: ts.Type): Generator<Step> {
    const checker = this.#checker;
    if (type.isUnionOrIntersection()) {
      for (const member of type.types) yield* this.#stepsFrom(member);
    } else if (type.flags & (ts.TypeFlags.TypeParameter | ts.TypeFlags.Conditional)) {
      // A program that omits a type argument gets its default. A conditional type offers the steps of its branches.
      const resolved = type.flags & ts.TypeFlags.Conditional ? type.getConstraint() : type.getDefault();
      if (resolved !== undefined && resolved !== type) yield* this.#stepsFrom(resolved);
    } else if (type.isStringLiteral()) {
      // A string literal type of more than two words is a message that may be reworded, so its text is not part of the
      // API.
      yield [type.value.split(' ').length > 2 ? '=string' : `='${type.value}'`];
    } else if (type.flags & (ts.TypeFlags.String | ts.TypeFlags.NumberLike | ts.TypeFlags.BooleanLike)) {
      yield [`=${checker.typeToString(checker.getBaseTypeOfLiteralType(type))}`];
    } else if (type.flags & ts.TypeFlags.Object) {
      yield* this.#objectSteps(type as ts.ObjectType);
    }
  }

  *#objectSteps(type: ts.ObjectType): Generator<Step> {
    const checker = this.#checker;
    if (type.objectFlags & ts.ObjectFlags.Reference && (checker.isTupleType(type) || isExternal(type.symbol))) {
      const reference = type as ts.TypeReference;
      const typeArguments = checker.getTypeArguments(reference).slice(0, reference.target.typeParameters?.length ?? 0);
      yield* typeArguments.map((argument, index): Step => [`<${index}>`, argument]);
      return;
    }
    for (const member of type.getProperties().filter(isPublic)) {
      // The name of a symbol-keyed member ends in an id that differs between compilations.
      yield [`.${member.name.replace(/^__(@\w+)@\d+$/, '$1')}`, checker.getTypeOfSymbol(member)];
    }
    for (const index of checker.getIndexInfosOfType(type)) yield ['[]', index.type];
    for (const signature of type.getCallSignatures()) {
      yield* signature.parameters.map((one, index): Step => [`(${index})`, checker.getTypeOfSymbol(one)]);
      yield ['()', signature.getReturnType()];
    }
    for (const { parameters } of type.getConstructSignatures()) {
      if (CONSTRUCTED_INTERNALLY.test(type.symbol.name)) continue;
      yield* parameters.map((one, index): Step => [`new(${index})`, checker.getTypeOfSymbol(one)]);
    }
  }
}

function identityOf(type: ts.Type): ts.Symbol | undefined {
  return [type.aliasSymbol, type.getSymbol()].find((symbol) => symbol !== undefined && !isExternal(symbol));
}

function isExternal({ declarations = [] }: ts.Symbol): boolean {
  return declarations.some((node) => /\/node_modules\/(?!fulcrum-kv\/dist\/)/.test(node.getSourceFile().fileName));
}

function isPublic(member: ts.Symbol): boolean {
  const isHidden = (member.declarations ?? []).some(
    (node) => (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0,
  );
  const isInternal = /^Internal\b/.test(ts.displayPartsToString(member.getDocumentationComment(undefined)));
  return !isHidden && !isInternal && !isExternal(member) && !member.name.includes('#') && member.name !== 'prototype';
}
