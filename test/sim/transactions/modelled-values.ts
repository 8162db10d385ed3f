/** The values of the transaction workload: a write's name or an integer, with a suffix if the value has an expiry. */

/** A write whose result depends on the key's value. */
export type Update =
  | { readonly kind: 'keepExpiry'; readonly content: string }
  | {
      readonly kind: 'increment';
      readonly by: number;
      readonly max: number;
      readonly hasTtl: boolean;
      /** The sum or the reason for the refusal, if a reply has reported it. */
      result?: number | string | undefined;
    };

const EXPIRES = ' expires';

export function modelledValue(content: string | number, expires: boolean): string {
  return `${content}${expires ? EXPIRES : ''}`;
}

/** Returns undefined if the update cannot have had its result on this value. */
export function valueAfter(before: string | null, update: Update): string | null | undefined {
  const expires = before?.endsWith(EXPIRES);
  if (update.kind === 'keepExpiry') return modelledValue(update.content, expires ?? false);
  const sum = Number(before?.replace(EXPIRES, '') ?? 0) + update.by;
  const refusal = Number.isNaN(sum) ? 'not-integer' : sum > update.max ? 'above-max' : undefined;
  if (refusal !== undefined) return update.result === refusal ? before : undefined;
  return (update.result ?? sum) === sum ? modelledValue(sum, expires ?? update.hasTtl) : undefined;
}
