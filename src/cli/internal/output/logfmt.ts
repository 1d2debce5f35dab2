import * as Logger from "effect/Logger"

/** Gives each log entry to `write`, as a line of logfmt. */
export const asLogfmt = (write: (line: string) => void) => Logger.layer([Logger.map(Logger.formatLogFmt, write)])
