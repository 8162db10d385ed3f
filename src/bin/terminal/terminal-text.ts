/** Formats keys and values for a reader at a terminal. */
import { escapeControls, hasControls } from '../../core/util/control-characters.js';

/** Maximum number of characters of a value to print: a few screens. */
const CHARACTERS_MAX = 20_000;

/** Returns a key as it is, or as a JSON string if it has control characters or could be mistaken for one. */
export function displayKey(key: string): string {
  return hasControls(key) || key.startsWith('"') ? escapeControls(JSON.stringify(key)) : key;
}

/** Escapes a line and truncates it to `columns`, ending it with an ellipsis if it was too long. */
export function truncateLine(text: string, columns: number): string {
  const line = escapeControls(text.slice(0, columns + 1));
  return line.length <= columns ? line : `${trimLoneSurrogate(line.slice(0, columns - 1))}…`;
}

interface DisplayedValue {
  readonly text: string;
  /** Explains what was omitted and how to get the full value. */
  readonly note: string | undefined;
}

/** Truncates long text, and hides binary data and control characters, which could manipulate the terminal. */
export function displayValue(content: string | Uint8Array): DisplayedValue {
  const text = typeof content === 'string' ? content : tryDecodeUtf8(content);
  if (text === undefined || /[^\P{Cc}\t\n\r]/u.test(text)) {
    const note = `${Buffer.byteLength(content)} bytes that are not plain text: redirect the output to a file, or use --json`;
    return { text: '', note };
  }
  if (text.length <= CHARACTERS_MAX) return { text: text.endsWith('\n') ? text : `${text}\n`, note: undefined };
  const note = `truncated to ${CHARACTERS_MAX} of ${text.length} characters: use | less or > FILE for the full value`;
  return { text: `${trimLoneSurrogate(text.slice(0, CHARACTERS_MAX))}…\n`, note };
}

/** Decodes UTF-8. Returns undefined if the bytes are invalid. */
function tryDecodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** Removes a trailing lone surrogate left by truncation. */
function trimLoneSurrogate(text: string): string {
  return text.replace(/[\uD800-\uDBFF]$/, '');
}
