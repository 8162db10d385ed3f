/**
 * Keeps keys, values and text from servers or files from controlling the terminal. Everything that a command prints
 * passes through {@link printable}, except stored data that goes to a pipe or a file.
 */
import { escapeControls, escapeToOneLine } from '../../core/util/control-characters.js';

const CSI = '\u001b[';
/**
 * Starts the command's own colour codes until they are printed. Data cannot imitate the random parameters, and their
 * form lets tables measure the text as they would with plain colour codes.
 */
const OWN_CSI = CSI + Array.from({ length: 4 }, () => `${1_000 + Math.floor(Math.random() * 9_000)};`).join('');

/** Encloses text in two SGR (colour) codes, which take effect only through {@link printable}. */
export function styled(text: string, on: number, off: number): string {
  return `${OWN_CSI}${on}m${text}${OWN_CSI}${off}m`;
}

/** Escapes control characters, except tabs, line ends and the codes of {@link styled}. */
export function printable(text: string): string {
  return text.split(OWN_CSI).map(escapeControls).join(CSI);
}

/** Escapes a table cell before it is measured. The result still needs {@link printable}. */
export function cellText(text: string): string {
  return text.split(OWN_CSI).map(escapeToOneLine).join(OWN_CSI);
}

/** Writes {@link printable} text. Returns false if the caller should wait for the stream to drain. */
export function print(stream: NodeJS.WriteStream, text: string): boolean {
  return stream.write(printable(text));
}
