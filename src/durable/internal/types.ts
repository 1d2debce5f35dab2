/** The interfaces of declarations, for the runtime. */
export type * from "../../declare/internal/types.js"
