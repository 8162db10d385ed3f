/** The SDK's warnings about input that it accepts but does not use in full (docs/sdk/client.md). */
export type WarningCode =
  | 'FULCRUM_TRANSACTION_POLICY'
  | 'FULCRUM_VALUE_PART_DROPPED'
  | 'FULCRUM_WRITE_OUTSIDE_TRANSACTION';

/** Called for every occurrence. The implementation suppresses repetitions. */
export type Warn = (code: WarningCode, message: string) => void;
