/** Hides the log messages that a workload provokes from `Watchdog`, which would take them for crashes. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import type { Run } from "../Workload.js"

export const expectingLogs = (run: Run, expected: RegExp): Layer.Layer<never> =>
  Layer.unwrap(Effect.map(Logger.CurrentLoggers, (loggers) =>
    Logger.layer([Logger.make((entry) => {
      const text = [entry.message, ...Cause.prettyErrors(entry.cause)].join(": ")
      if (expected.test(text)) return run.tell(`an expected log message: ${text}`)
      for (const logger of loggers) logger.log(entry)
    })])))
