/** fast-check with the seed that all property tests share. Set FULCRUM_SEED to test other inputs. */
import * as fc from 'fast-check';

const DEFAULT_SEED = 1;

const override = process.env['FULCRUM_SEED'];
export const SEED = override ? Number(override) : DEFAULT_SEED;
if (!Number.isSafeInteger(SEED)) throw new Error(`FULCRUM_SEED must be an integer such as 7, but it is "${override}"`);

fc.configureGlobal({ seed: SEED });

export { fc };
