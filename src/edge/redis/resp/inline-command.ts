/** Parses inline commands, as typed over telnet: space-separated arguments with optional quotes. */

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\u0007' };
const ARGUMENT_PATTERN = /"((?:[^"\\]|\\[^])*)"(?=\s|$)|'((?:[^'\\]|\\[^])*)'(?=\s|$)|([^\s"']\S*)/y;

/** Splits a Latin-1 line into arguments. Returns undefined if its quotes are unbalanced. */
export function splitInlineCommand(line: string): Buffer[] | undefined {
  const words: Buffer[] = [];
  for (let at = skipSpace(line, 0); at < line.length; at = skipSpace(line, ARGUMENT_PATTERN.lastIndex)) {
    ARGUMENT_PATTERN.lastIndex = at;
    const found = ARGUMENT_PATTERN.exec(line);
    if (found === null) return undefined;
    const [, double, single, plain] = found;
    const word = plain ?? (double === undefined ? single!.replaceAll("\\'", "'") : unescaped(double));
    words.push(Buffer.from(word, 'latin1'));
  }
  return words;
}

function skipSpace(line: string, from: number): number {
  let at = from;
  while (at < line.length && line.charCodeAt(at) <= 0x20) at += 1;
  return at;
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(?:x([0-9a-fA-F]{2})|([^]))/g, (_, hex: string | undefined, character: string) =>
    hex === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(parseInt(hex, 16)),
  );
}
