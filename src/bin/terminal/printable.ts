/**
 * Keeps keys, values and text from servers or files from controlling the terminal. Everything that a command prints
 * passes through {@link printable}, except stored data that goes to a pipe or a file.
 */
import { escapeControls, escapeToOneLine } from '../../core/util/control-characters.js';

const CSI = '\u001b[';
/**
 * A random prefix that marks the CLI's own colour codes, so that stored data cannot forge them. It is replaced by the
 * standard prefix when printed. It has the syntax of a colour code, so tables still measure text widths correctly.
 */
const TRUSTED_ESCAPE_PREFIX =
  CSI + Array.from({ length: 4 }, () => `${1_000 + Math.floor(Math.random() * 9_000)};`).join('');

/** Encloses text in two SGR (colour) codes, which take effect only through {@link printable}. */
export function styled(text: string, on: number, off: number): string {
  return `${TRUSTED_ESCAPE_PREFIX}${on}m${text}${TRUSTED_ESCAPE_PREFIX}${off}m`;
}

/** Escapes control characters, except tabs, line ends and the codes of {@link styled}. */
export function printable(text: string): string {
  return text.split(TRUSTED_ESCAPE_PREFIX).map(escapeControls).join(CSI);
}

/** Escapes a table cell before it is measured. The result still needs {@link printable}. */
export function cellText(text: string): string {
  return text.split(TRUSTED_ESCAPE_PREFIX).map(escapeToOneLine).join(TRUSTED_ESCAPE_PREFIX);
}

/** Writes {@link printable} text. Returns false if the caller should wait for the stream to drain. */
export function print(stream: NodeJS.WriteStream, text: string): boolean {
  return stream.write(printable(text));
}
