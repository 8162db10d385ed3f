/** Characters that a terminal acts on instead of showing: C0 and C1 controls, DEL, and Unicode's layout controls. */

const CONTROL = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;
const CONTROL_EXCEPT_LAYOUT = new RegExp(String.raw`(?![\t\n]|\r\n)${CONTROL.source}`, 'gu');

export function hasControls(text: string): boolean {
  return text.search(CONTROL) >= 0;
}

/** Replaces control characters with `\uXXXX`, except tabs and line ends. JSON text keeps its meaning. */
export function escapeControls(text: string): string {
  return text.replace(CONTROL_EXCEPT_LAYOUT, toUnicodeEscape);
}

/** Like {@link escapeControls}, but also replaces tabs and line ends. */
export function escapeToOneLine(text: string): string {
  return text.replace(CONTROL, toUnicodeEscape);
}

function toUnicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
