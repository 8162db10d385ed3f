import { FulcrumError, messageOf, type ErrorDetails } from '../../core/errors.js';
import { exposureWarning } from '../../core/access/insecure-bind.js';
import { maskSecrets } from '../../core/secret-masking.js';
import { print, styled } from './printable.js';

export type TextStyler = (text: string) => string;

export interface Style {
  readonly bold: TextStyler;
  readonly dim: TextStyler;
  readonly good: TextStyler;
  readonly warning: TextStyler;
  readonly bad: TextStyler;
}

/** Writes a command's output. With --json, standard output contains only JSON. */
export class Output {
  readonly style: Style = styleFor(process.stdout);
  readonly noteStyle: Style = styleFor(process.stderr);

  constructor(readonly json: boolean) {}

  /** Prints the final result: `document` with --json, otherwise `lines`. */
  result(document: unknown, ...lines: readonly string[]): void {
    if (this.json) print(process.stdout, `${JSON.stringify(document, null, process.stdout.isTTY ? 2 : undefined)}\n`);
    else if (lines.length > 0) print(process.stdout, `${lines.join('\n')}\n`);
  }

  /** Prints human-readable lines ahead of a command's final result. Prints nothing with --json. */
  lines(...lines: readonly string[]): void {
    if (!this.json && lines.length > 0) print(process.stdout, `${lines.join('\n')}\n`);
  }

  /** Prints one event of a stream: a line of JSON with --json, otherwise `lines`. */
  event(document: object, ...lines: readonly string[]): void {
    if (this.json) print(process.stdout, `${JSON.stringify(document)}\n`);
    else this.lines(...lines);
  }

  /** Prints a message on standard error, which keeps it out of piped output. */
  note(line: string): void {
    print(process.stderr, `${line}\n`);
  }

  /** Prints a warning on standard error. */
  warning(line: string): void {
    this.note(`${this.noteStyle.warning('warning')} ${maskSecrets(line)}`);
  }

  /** Warns if a server without TLS is reachable from other machines. */
  exposed(...server: Parameters<typeof exposureWarning>): void {
    const warning = exposureWarning(...server);
    if (warning !== undefined) this.warning(`${warning}.`);
  }

  failure(error: unknown): void {
    const details = detailsOf(error);
    const code = error instanceof FulcrumError ? `${error.code}: ` : '';
    if (this.json) this.result({ error: details });
    else this.note(`${this.noteStyle.bad('error')} ${code}${details.message}`);
  }
}

/** Uses colours only on a capable terminal, and honours NO_COLOR (https://no-color.org). */
function styleFor(stream: NodeJS.WriteStream): Style {
  const wanted = stream.isTTY && !process.env.NO_COLOR && process.env.TERM !== 'dumb';
  const as = (on: number, off: number) => (text: string) => (wanted ? styled(text, on, off) : text);
  return { bold: as(1, 22), dim: as(2, 22), good: as(32, 39), warning: as(33, 39), bad: as(31, 39) };
}

function detailsOf(error: unknown): ErrorDetails | { code: string; message: string; definite: boolean } {
  if (error instanceof FulcrumError) return error.toJSON();
  return {
    code: (error as NodeJS.ErrnoException).code ?? 'FAILED',
    message: maskSecrets(messageOf(error)),
    definite: true,
  };
}
