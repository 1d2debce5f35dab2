/** The flags of V8 for a process that a test starts, and that works for more than a second. */
export const childFlags = ["--min-semi-space-size=16"]
