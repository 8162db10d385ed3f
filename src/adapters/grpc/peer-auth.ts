/**
 * Peer authentication. With TLS, the caller presents its server certificate. Without TLS, each stream starts with a
 * mutual HMAC challenge-response on the cluster secret. Nonces prevent replay, and the secret is never sent.
 *
 *   1. caller: nonce    2. server: nonce, proof    3. caller: proof, hello
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { CodecError } from '../wire/codec-error.js';
import { readFrame } from '../wire/frame-reader.js';
import { FrameWriter } from '../wire/frame-writer.js';

const NONCE_BYTES = 32;
const PROOF_BYTES = 32;
/** OID of the serverAuth extended key usage (RFC 5280), which client certificates lack. */
const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';

type Side = 'caller' | 'called';

const writer = new FrameWriter();

/** The connecting node's side of the challenge-response handshake that proves knowledge of the cluster secret. */
export class CallerProof {
  readonly #nonce = randomBytes(NONCE_BYTES);

  constructor(private readonly secret: Uint8Array) {}

  /** Returns the first message of the authentication handshake: the caller's random nonce. */
  greeting(): Buffer {
    return encodeAuthMessage(this.#nonce);
  }

  /** Verifies the server's proof and returns the caller's. Throws a CodecError if the proof is invalid. */
  answer(message: Buffer): Buffer {
    const received = decodeAuthMessage(message, NONCE_BYTES + PROOF_BYTES);
    const theirs = received.subarray(0, NONCE_BYTES);
    const expected = proofOf(this.secret, 'called', this.#nonce, theirs);
    if (!timingSafeEqual(received.subarray(NONCE_BYTES), expected))
      throw new CodecError(wrongSecretMessage('the remote server'));
    return encodeAuthMessage(proofOf(this.secret, 'caller', this.#nonce, theirs));
  }
}

/** The accepting node's side of the challenge-response handshake that proves knowledge of the cluster secret. */
export class ServerProof {
  readonly #nonce = randomBytes(NONCE_BYTES);
  #expected: Buffer | undefined;

  constructor(private readonly secret: Uint8Array) {}

  /**
   * Handles one authentication message. Answers the caller's nonce with this node's nonce and proof; on the next
   * message, returns whether the caller's proof is valid.
   */
  take(message: Buffer): { readonly answer: Buffer } | { readonly isProven: boolean } {
    if (this.#expected !== undefined)
      return { isProven: timingSafeEqual(decodeAuthMessage(message, PROOF_BYTES), this.#expected) };
    const theirs = decodeAuthMessage(message, NONCE_BYTES);
    this.#expected = proofOf(this.secret, 'caller', theirs, this.#nonce);
    return { answer: encodeAuthMessage(this.#nonce, proofOf(this.secret, 'called', theirs, this.#nonce)) };
  }
}

/** Returns the error message for a peer that does not know the cluster secret. */
export function wrongSecretMessage(who: string): string {
  return `${who} does not know the secret of this cluster. All nodes need the same cluster.secret beside their cluster file`;
}

/** Returns why the certificate is not a node certificate for host `name` (if given), or undefined if it is valid. */
export function certificateProblem(
  name: string | undefined,
  certificate: PeerCertificate | undefined,
): string | undefined {
  if (certificate === undefined) return 'the caller presented no certificate';
  const isForServers = (certificate.ext_key_usage ?? []).includes(SERVER_AUTH_OID);
  if (!isForServers) return "the caller's certificate is for clients, not for nodes (extendedKeyUsage)";
  return name === undefined || checkServerIdentity(name, certificate) === undefined
    ? undefined
    : `the caller's certificate does not name ${name}, the host of the node it claims to be`;
}

function proofOf(secret: Uint8Array, side: Side, caller: Uint8Array, called: Uint8Array): Buffer {
  return createHmac('sha256', secret).update(`fulcrum link, ${side}`).update(caller).update(called).digest();
}

function encodeAuthMessage(...parts: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.concat(parts);
  writer.begin();
  writer.putBytes(writer.column(bytes.length), bytes);
  return writer.finish();
}

function decodeAuthMessage(message: Buffer, length: number): Uint8Array {
  return readFrame(message, (reader) => reader.getBytes(reader.column(length), length));
}
