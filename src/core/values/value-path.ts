/** Names a part of a value in an error message, such as `value.items[2].price`. */

const IDENTIFIER = /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;
const STEPS_MAX = 12;

/** Returns the step from an array or object to one of its items. */
export function stepTo(key: string | number): string {
  if (typeof key === 'number') return `[${key}]`;
  return IDENTIFIER.test(key) ? `.${shorten(key)}` : `[${JSON.stringify(shorten(key))}]`;
}

export function formatPath(steps: readonly string[]): string {
  return `value${steps.slice(0, STEPS_MAX).join('')}${steps.length > STEPS_MAX ? '…' : ''}`;
}

export function shorten(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 40).toWellFormed()}…`;
}
