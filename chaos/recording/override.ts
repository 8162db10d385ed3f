/**
 * Returns a proxy of `target` with some members replaced. Methods are bound to the target, which has private fields.
 */
export function override<T extends object>(target: T, members: { readonly [K in keyof T]?: unknown }): T {
  return new Proxy(target, {
    get: (_, name) => {
      const member: unknown = Reflect.get(Object.hasOwn(members, name) ? members : target, name);
      return typeof member === 'function' ? (member as () => unknown).bind(target) : member;
    },
  });
}
