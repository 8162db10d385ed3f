/** Describes exported types by structure. File names, parameter names and non-exported type names are not recorded. */
import ts from 'typescript';

/**
 * A tree of the steps that a program can take from a type: `.member`, `(0)` for a parameter, `()` for a result,
 * `new(0)` for a constructor parameter, `<0>` for a type argument, `[]` for an index signature, and `=string` for a
 * leaf type. `@NAME` stands for the steps of the export NAME, and `@` for steps that are not listed here.
 */
interface Shape {
  readonly [step: string]: Shape;
}

export type ExportShape = readonly [name: string, shape: Shape];
type Step = readonly [name: string, type?: ts.Type];

const UNLISTED = '@';
const NULLISH = ts.TypeFlags.Null | ts.TypeFlags.Undefined;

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
    const names = new Map(
      [...this.#exports].flatMap(([name, type]) => (/ type /.test(name) ? [[identityOf(type), name]] : [])),
    );
    const expanded = new Set([...this.#exports.values()].map(identityOf));
    const shapeOf = (types: readonly ts.Type[]): Shape =>
      Object.fromEntries([...this.#steps(types)].map(([step, next]) => [step, shapeOfUse(next)]));
    const shapeOfUse = (types: readonly ts.Type[]): Shape => {
      const references: Record<string, Shape> = {};
      const unlisted = (type: ts.Type): readonly ts.Type[] => {
        const identity = identityOf(type);
        // A type parameter is listed at every use, because its default may include null.
        if (identity === undefined || !expanded.has(identity) || type.flags & ts.TypeFlags.TypeParameter) {
          expanded.add(identity);
          return type.isUnion() ? type.types.flatMap(unlisted) : [type];
        }
        references[`@${names.get(identity) ?? ''}`] = {};
        return names.has(identity) ? [] : membersOf(type).filter(({ flags }) => flags & NULLISH);
      };
      return { ...shapeOf(types.flatMap(unlisted)), ...references };
    };
    return [...this.#exports].map(([name, type]) => [name, shapeOf([type])]);
  }

  /**
   * Returns the changes since one recorded release that can break its programs: a path that is missing, or one with
   * `+` before a new nullable type, primitive type or required member. Parameters count like results, because programs
   * read them too, through `Parameters` or in a test double.
   */
  breakingChanges(recorded: readonly ExportShape[]): string[] {
    const shapes = new Map(recorded);
    const compare = (
      path: string,
      given: readonly Shape[],
      types: readonly ts.Type[],
      followed: readonly string[],
    ): string[] => {
      const entries = given.flatMap((shape) => Object.entries(shape));
      const reference = entries.find(([step]) => step.startsWith('@') && step !== UNLISTED)?.[0];
      if (reference === undefined) {
        const steps = this.#steps(types);
        const known = new Set(entries.map(([step]) => step));
        const inner = [...known].flatMap((step) => {
          const next = steps.get(step);
          if (next === undefined)
            return step === UNLISTED || (known.has('=unknown') && /^=(unknown|undefined)$/.test(step))
              ? []
              : path + step;
          return compare(
            path + step,
            entries.flatMap(([one, shape]) => (one === step ? [shape] : [])),
            next,
            followed,
          );
        });
        return [...inner, ...this.#additions(known, types).map((step) => `${path}+${step}`)];
      }
      // An export that is still used here is compared under its own name. Its replacement is compared with it.
      const name = reference.slice(1);
      const others = withoutType(types, this.#exports.get(name));
      const rest = entries.filter(([step]) => step !== reference).map(([step, shape]) => ({ [step]: shape }));
      if (others !== undefined) return compare(path, rest, others, followed);
      const replaced = followed.includes(name) ? { [UNLISTED]: {} } : shapes.get(name)!;
      return compare(path, [...rest, replaced], types, [...followed, name]);
    };
    return recorded.flatMap(([name, shape]) => {
      const type = this.#exports.get(name);
      return type === undefined ? name : compare(name, [shape], [type], []);
    });
  }

  /** Returns the steps of the types that a program which knows only the recorded steps does not expect. */
  #additions(known: ReadonlySet<string>, types: readonly ts.Type[]): string[] {
    if (known.size === 0 || known.has('=unknown')) return [];
    const added = [...this.#steps(types).keys()].filter((step) => !known.has(step));
    if (known.has(UNLISTED)) return added.filter((step) => /^=(null|undefined)$/.test(step));
    // Programs cannot create instances of the classes, and need not create a new variant of a union.
    const created = types.flatMap(membersOf).filter(({ flags }) => !(flags & NULLISH));
    const isRequired = (name: string): boolean =>
      created.every((type) => {
        const member = type.getProperty(name);
        const isClass = ((type.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
        return !isClass && member !== undefined && !(member.flags & ts.SymbolFlags.Optional);
      });
    return added.filter((step) => /^=\w+$/.test(step) || (step.startsWith('.') && isRequired(step.slice(1))));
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
    } else if (type.flags & (ts.TypeFlags.TypeParameter | ts.TypeFlags.Conditional | ts.TypeFlags.IndexedAccess)) {
      const resolved = resolutionsOf(type);
      if (resolved.length === 0) yield ['=unknown'];
      for (const one of resolved) yield* this.#stepsFrom(one);
    } else if (type.flags & (ts.TypeFlags.Unknown | ts.TypeFlags.Any)) {
      yield ['=unknown'];
    } else if (type.isStringLiteral()) {
      // A string literal type of more than two words is a message that may be reworded, so its text is not part of the
      // API.
      yield [type.value.split(' ').length > 2 ? '=string' : `='${type.value}'`];
    } else if (type.flags & (ts.TypeFlags.String | ts.TypeFlags.NumberLike | ts.TypeFlags.BooleanLike)) {
      yield [`=${checker.typeToString(checker.getBaseTypeOfLiteralType(type))}`];
    } else if (type.flags & NULLISH) {
      yield [type.flags & ts.TypeFlags.Null ? '=null' : '=undefined'];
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

function membersOf(type: ts.Type): readonly ts.Type[] {
  if (type.isUnion()) return type.types.flatMap(membersOf);
  return type.flags & ts.TypeFlags.IndexedAccess ? resolutionsOf(type).flatMap(membersOf) : [type];
}

/**
 * Returns what a generic type can stand for. A program that omits a type argument gets its default, and `Parameters`
 * and test doubles get the constraint of a method's type parameter.
 */
function resolutionsOf(type: ts.Type): ts.Type[] {
  const declaration = type.getSymbol()?.declarations?.[0];
  const isOfType = type.flags & ts.TypeFlags.TypeParameter && !ts.isFunctionLike(declaration?.parent);
  const found = [type.getDefault(), isOfType ? undefined : type.getConstraint()];
  return found.filter((one): one is ts.Type => one !== undefined && one !== type);
}

/** Returns the types and union members other than the instances of `named`, or undefined if there is no instance. */
function withoutType(types: readonly ts.Type[], named: ts.Type | undefined): ts.Type[] | undefined {
  const isOther = (type: ts.Type): boolean => named === undefined || identityOf(type) !== identityOf(named);
  if (types.every((type) => isOther(type) && membersOf(type).every(isOther))) return undefined;
  return types
    .filter(isOther)
    .flatMap((type) => (membersOf(type).every(isOther) ? type : membersOf(type).filter(isOther)));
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
