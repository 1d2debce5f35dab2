/** Hides the log messages that a workload provokes from `Watchdog`, which would take them for crashes. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import * as HashSet from "effect/HashSet"
import * as Layer from "effect/Layer"
import * as OldLogger from "../../old/Logger.js"
import type { Run } from "../Workload.js"

export const expectingLogs = (run: Run, expected: RegExp): Layer.Layer<never> =>
  Layer.effectDiscard(
    Effect.locallyScopedWith(FiberRef.currentLoggers, (loggers) =>
      HashSet.make(OldLogger.make((entry) => {
        const text = [entry.message, ...Cause.prettyErrors(entry.cause)].join(": ")
        if (expected.test(text)) return run.tell(`an expected log message: ${text}`)
        for (const logger of loggers) logger.log(entry)
      })))
  )
