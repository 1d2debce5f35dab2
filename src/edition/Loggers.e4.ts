import * as Logger from "effect/Logger"

export const toStandardError = Logger.layer([Logger.withConsoleError(Logger.formatSimple)])
