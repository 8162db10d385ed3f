import { ReceiptShapeCache } from '../../../src/core/receipt.js';

/** Makes nodes send writes at ONE as LWW writes under PC/EC too, as release 0.6.0 does during a rolling upgrade. */
export function withBlindWrites<T>(run: () => T): T {
  const { prototype } = ReceiptShapeCache;
  const original = Object.getOwnPropertyDescriptor(prototype, 'hasLwwWrites')!;
  Object.defineProperty(prototype, 'hasLwwWrites', { ...original, get: () => true });
  try {
    return run();
  } finally {
    Object.defineProperty(prototype, 'hasLwwWrites', original);
  }
}
