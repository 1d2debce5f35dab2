import * as Logger from "effect/Logger"

export const asLogfmt = (write: (line: string) => void) => Logger.layer([Logger.map(Logger.formatLogFmt, write)])
