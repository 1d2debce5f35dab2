/** The interfaces of declarations, for the runtime. */
export type { TransactionOutcomes } from "../../../actor/declare/internal/transactions.js"
export type * from "../../../actor/declare/internal/types.js"
