/** The SDK's warnings (docs/sdk/client.md). */
export type WarningCode = 'FULCRUM_TRANSACTION_POLICY' | 'FULCRUM_VALUE_PART_DROPPED';

/** Called for every occurrence. The implementation suppresses repetitions. */
export type Warn = (code: WarningCode, message: string) => void;
