/** Signs cursors and encodes them as text. */
export interface CursorSigner {
  /** Returns a message authentication code of at least 16 bytes. */
  mac(secret: string, bytes: Uint8Array): Uint8Array;
  /** Encodes bytes as URL-safe text: letters, digits, `-` and `_`. */
  toText(bytes: Uint8Array): string;
  /** Reverses `toText`. Returns undefined if the text is malformed. */
  fromText(text: string): Uint8Array | undefined;
}
